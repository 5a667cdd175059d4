package mvccdump

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// These constants limit the size of a part, which is a chunk of the dump that is restored in one
// update. partItems counts keys and leases, and partBytes counts bytes of dump text.
const (
	partItems = 1000
	partBytes = 1 << 20
)

// revisionGap is the minimum amount by which the revision of a restored MVCC store exceeds the
// revision in the dump.
const revisionGap = 1_000_000_000

// Loader restores the MVCC store of a cluster from the lines of a dump. Send and Now must be set.
type Loader struct {
	// Send submits an encoded mvcc.Part to the cluster. It may submit the same part more than once.
	Send func(ctx context.Context, part []byte) error
	// Now is the current time. The restored store starts at a revision of at least Now, expressed
	// in microseconds since the Unix epoch. Because no cluster creates a revision every
	// microsecond, this is higher than any revision of the original cluster. That holds even if the
	// dump is old or has been restored before.
	Now time.Time

	Keys, Leases int // number of keys and leases read so far

	part  mvcc.Part
	bytes int
}

// IsLine reports whether a dump line belongs to the MVCC store and should be passed to ReadLine.
func IsLine(line string) bool {
	return strings.HasPrefix(line, linePrefix) && !strings.Contains(line, "\t")
}

// Revision returns the minimum revision at which the restored store continues, or 0 before the
// first line has been read.
func (l *Loader) Revision() int64 { return l.part.Revision }

// Unfinished reports whether a restore has started but not finished. In that state the cluster may
// reject requests from etcd clients.
func (l *Loader) Unfinished() bool { return l.part.Number > 0 && !l.part.Last }

// Finished reports whether at least one line was read and the restore has completed.
func (l *Loader) Finished() bool { return l.part.Last }

// ReadLine processes one line of the dump. The first call starts the restore.
func (l *Loader) ReadLine(ctx context.Context, line string) error {
	if l.part.Number == 0 {
		if err := l.begin(ctx, line); err != nil || strings.HasPrefix(line, revisionPrefix) {
			return err
		}
	}
	if err := l.parse(line); err != nil {
		return err
	}
	l.bytes += len(line)
	if l.bytes < partBytes && len(l.part.Leases)+len(l.part.Entries) < partItems {
		return nil
	}
	return l.send(ctx)
}

// begin starts the restore by sending an empty first part. It tolerates a missing revision line,
// because a dump of a corrupt store may not have one.
func (l *Loader) begin(ctx context.Context, line string) error {
	var saved int64
	if rest, found := strings.CutPrefix(line, revisionPrefix); found && !parseNumbers(rest, &saved) {
		return errMalformed
	}
	if limit := int64(mvcc.MaxRestoredRevision - revisionGap); saved < 0 || saved > limit {
		return fmt.Errorf("the etcd revision %d in the dump is not in the range from 0 to %d", saved, limit)
	}
	l.part = mvcc.Part{ID: rand.Int64(), Revision: max(saved+revisionGap, l.Now.UnixMicro())}
	return l.send(ctx)
}

// Finish completes the restore, which makes the MVCC store available to etcd clients again. It does
// nothing if no line was read.
func (l *Loader) Finish(ctx context.Context) error {
	if l.part.Number == 0 {
		return nil
	}
	l.part.Last = true
	err := l.send(ctx)
	l.part.Last = err == nil
	return err
}

func (l *Loader) send(ctx context.Context) error {
	if err := l.Send(ctx, mvcc.EncodePart(l.part)); err != nil {
		return fmt.Errorf("restoring the etcd key space failed: %w", err)
	}
	l.part.Number++
	l.part.Leases = nil
	l.part.Entries = nil
	l.bytes = 0
	return nil
}

var errMalformed = errors.New("malformed line in the etcd section of the dump: expected a lease, a key or an initial revision")

func (l *Loader) parse(line string) error {
	if lease, isLease := parseLease(line); isLease {
		l.part.Leases = append(l.part.Leases, lease)
		l.Leases++
		return nil
	}
	rest, found := strings.CutPrefix(line, keyPrefix)
	key, rest := cutQuoted(rest)
	value, rest := cutQuoted(rest)
	e := mvcc.Entry{Key: key, Value: []byte(value)}
	if !found || !parseNumbers(rest, &e.CreateRevision, &e.ModRevision, &e.Version, &e.Lease) {
		return errMalformed
	}
	l.part.Entries = append(l.part.Entries, e)
	l.Keys++
	return nil
}

func parseLease(line string) (l mvcc.Lease, ok bool) {
	numbers, found := strings.CutPrefix(line, leasePrefix)
	if quote := strings.IndexByte(numbers, '"'); found && quote >= 0 {
		var rest string
		l.Owner, rest = cutQuoted(numbers[quote:])
		if rest != "" || command.CheckUserName(l.Owner) != nil {
			return l, false
		}
		numbers = numbers[:quote]
	}
	ok = found && parseNumbers(numbers, &l.ID, &l.TTL)
	return l, ok
}

// cutQuoted removes a leading quoted string and the following space from text. It returns the
// unquoted string and the remainder, or two empty strings if text does not start with a quoted
// string.
func cutQuoted(text string) (word, rest string) {
	quoted, err := strconv.QuotedPrefix(text)
	if err != nil {
		return "", ""
	}
	word, _ = strconv.Unquote(quoted) // already validated by QuotedPrefix
	return word, strings.TrimPrefix(text[len(quoted):], " ")
}

func parseNumbers(text string, numbers ...*int64) bool {
	words := strings.Fields(text)
	var err error
	for i := 0; i < min(len(words), len(numbers)) && err == nil; i++ {
		*numbers[i], err = strconv.ParseInt(words[i], 10, 64)
	}
	return err == nil && len(words) == len(numbers)
}
