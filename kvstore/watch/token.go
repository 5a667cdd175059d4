package watch

import (
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
)

// ResumeToken identifies the position that a watch has reached. It can be used to resume a watch of
// the same prefix on any node of the cluster. A watch that starts from the zero ResumeToken first
// receives the current contents of the prefix.
type ResumeToken struct {
	Cluster  [16]byte // unique ID (incarnation) of the cluster
	Instance uint64   // all changes up to and including this log instance have been delivered
	// Partial is set while the contents of the prefix have not been delivered completely. A watch
	// that resumes from a partial token receives the contents again from the start.
	Partial bool
}

const partialSuffix = ":partial"

// String formats the token as "CLUSTER:INSTANCE", followed by ":partial" if Partial is set. It
// returns the empty string for the zero ResumeToken.
func (p ResumeToken) String() string {
	if p == (ResumeToken{}) {
		return ""
	}
	text := fmt.Sprintf("%x:%d", p.Cluster, p.Instance)
	if p.Partial {
		text += partialSuffix
	}
	return text
}

// ParseResumeToken parses a token in the format produced by ResumeToken.String.
func ParseResumeToken(text string) (ResumeToken, error) {
	var p ResumeToken
	if text == "" {
		return p, nil
	}
	rest, partial := strings.CutSuffix(text, partialSuffix)
	digits, number, _ := strings.Cut(rest, ":")
	cluster, hexErr := hex.DecodeString(digits)
	instance, err := strconv.ParseUint(number, 10, 63)
	if hexErr != nil || err != nil || len(cluster) != len(p.Cluster) {
		return p, fmt.Errorf("%.80q is not a valid resume token: use a token reported by a watch (32 hexadecimal digits, a colon and a number)", text)
	}
	return ResumeToken{[16]byte(cluster), instance, partial}, nil
}

// MarshalText implements encoding.TextMarshaler.
func (p ResumeToken) MarshalText() ([]byte, error) { return []byte(p.String()), nil }

// UnmarshalText implements encoding.TextUnmarshaler.
func (p *ResumeToken) UnmarshalText(text []byte) (err error) {
	*p, err = ParseResumeToken(string(text))
	return err
}
