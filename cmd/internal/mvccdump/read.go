package mvccdump

import (
	"errors"
	"strconv"
	"strings"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// IsLine reports whether a dump line belongs to the MVCC store and should be passed to Parse.
func IsLine(line string) bool {
	return strings.HasPrefix(line, linePrefix) && !strings.Contains(line, "\t")
}

var errMalformed = errors.New("malformed line in the etcd section of the dump: expected a lease, a key or a revision")

// Parse parses one line. isKey is false for a valid line that describes the revision or a lease.
func Parse(line string) (e mvcc.Entry, isKey bool, err error) {
	if rest, found := strings.CutPrefix(line, revisionPrefix); found && parseNumbers(rest, new(int64)) {
		return e, false, nil
	}
	if isLease(line) {
		return e, false, nil
	}
	rest, found := strings.CutPrefix(line, keyPrefix)
	key, rest := cutQuoted(rest)
	value, rest := cutQuoted(rest)
	e = mvcc.Entry{Key: key, Value: []byte(value)}
	if !found || !parseNumbers(rest, &e.CreateRevision, &e.ModRevision, &e.Version, &e.Lease) {
		return mvcc.Entry{}, false, errMalformed
	}
	return e, true, nil
}

// isLease reports whether line is a valid description of a lease.
func isLease(line string) bool {
	numbers, found := strings.CutPrefix(line, leasePrefix)
	if quote := strings.IndexByte(numbers, '"'); found && quote >= 0 {
		if owner, rest := cutQuoted(numbers[quote:]); rest != "" || command.CheckUserName(owner) != nil {
			return false
		}
		numbers = numbers[:quote]
	}
	return found && parseNumbers(numbers, new(int64), new(int64))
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
