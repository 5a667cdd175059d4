package watch

import (
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"
)

// Place says how far a watch has come. It means the same on every node of a cluster, for the prefix that
// it came with. The zero Place is before everything: a watch from there begins with the content.
type ResumeToken struct {
	Cluster  [16]byte // the cluster's incarnation
	Instance uint64   // all changes up to this instance of the log have been told
	// Partial is set while a part of the content is still to come. A watch from such a place gets the
	// content anew.
	Partial bool
}

const partialSuffix = ":partial"

// String returns "CLUSTER:INSTANCE", with ":partial" behind it if that is set; "" for the zero Place.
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

// ParseResumeToken reads what Place.String has written.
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
		return p, fmt.Errorf("%.80q is no place: give one as a watch has told it, 32 hexadecimal digits, a colon and a number", text)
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
