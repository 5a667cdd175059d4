package mvccdump

import (
	"context"
	"errors"
	"fmt"
	"math/rand/v2"
	"strconv"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// A part is sent when it has so many leases and keys, or their lines so many bytes.
const (
	partItems = 1000
	partBytes = 1 << 20
)

// revisionGap is the least by which a restored key space is ahead of the saved one.
const revisionGap = 1_000_000_000

// Loader restores what the lines of a dump hold. Send and Now are required.
type Loader struct {
	// Send has the cluster execute an encoded mvcc.Part. It may do so more than once.
	Send func(ctx context.Context, part []byte) error
	// Now is the least first revision, as microseconds since 1970. No cluster makes a revision each microsecond,
	// so that is above all of the lost one, however old the dump is and however often it has been restored.
	Now time.Time

	Keys, Leases int // that the lines had

	part  mvcc.Part
	bytes int
}

// IsLine reports whether a line of a dump is one for ReadLine.
func IsLine(line string) bool {
	return strings.HasPrefix(line, linePrefix) && !strings.Contains(line, "\t")
}

// Revision is the least at which the restored key space goes on; 0 before the first line.
func (l *Loader) Revision() int64 { return l.part.Revision }

// Unfinished reports whether the cluster may be refusing etcd's clients because of this Loader.
func (l *Loader) Unfinished() bool { return l.part.Number > 0 && !l.part.Last }

// Finished reports whether there were lines, and all of them are restored.
func (l *Loader) Finished() bool { return l.part.Last }

// ReadLine takes in a line. The first one begins the restore.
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

// begin does without the line of the revision, which a damaged store may have lost.
func (l *Loader) begin(ctx context.Context, line string) error {
	var saved int64
	if rest, found := strings.CutPrefix(line, revisionPrefix); found && !parseNumbers(rest, &saved) {
		return errMalformed
	}
	l.part = mvcc.Part{ID: rand.Int64(), Revision: max(saved+revisionGap, l.Now.UnixMicro())}
	return l.send(ctx)
}

// Finish opens the key space to etcd's clients. Without lines it does nothing.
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
		return fmt.Errorf("the keys of etcd's clients are not restored: %w", err)
	}
	l.part.Number++
	l.part.Leases = nil
	l.part.Entries = nil
	l.bytes = 0
	return nil
}

var errMalformed = errors.New("the line is no lease or key of etcd's clients as a dump has them, nor their first line")

func (l *Loader) parse(line string) error {
	var lease mvcc.Lease
	if rest, found := strings.CutPrefix(line, leasePrefix); found && parseNumbers(rest, &lease.ID, &lease.TTL) {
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

// cutQuoted splits a quoted word and the blank behind it off a text. Without one both results are empty.
func cutQuoted(text string) (word, rest string) {
	quoted, err := strconv.QuotedPrefix(text)
	if err != nil {
		return "", ""
	}
	word, _ = strconv.Unquote(quoted) // QuotedPrefix has checked it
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
