package oracle

import (
	"fmt"
	"reflect"
	"strings"

	"github.com/openvstorage/arakoon-go/core"
)

// DescribeValue returns a readable description of a log entry's value. It formats each update of a batch
// with describeUpdate.
func DescribeValue(v core.Value, describeUpdate func(encoded []byte) string) string {
	switch v.Kind() {
	case core.KindBarrier:
		b, _ := v.Barrier()
		return fmt.Sprintf("the barrier of %v", b)
	case core.KindCheckpoint:
		return "a freeze point"
	case core.KindVersion:
		return fmt.Sprintf("version %d", v[1])
	case core.KindArchive:
		return "the ID of the archive"
	case core.KindNoop:
		return "a no-op"
	case core.KindMembers:
		_, m, _ := v.Members()
		return fmt.Sprintf("the membership %v", m)
	case core.KindLocality:
		w, _ := v.Waiver()
		return w.String()
	}
	updates, err := v.Updates()
	if err != nil {
		return err.Error()
	}
	var parts []string
	for _, encoded := range updates {
		parts = append(parts, describeUpdate(encoded))
	}
	return strings.Join(parts, "; ")
}

// nameValue describes a value for a failure message. The digest distinguishes values with equal descriptions.
func nameValue(v core.Value) string {
	return fmt.Sprintf("value %08x (%.100s)", uint32(DigestOf(v)), DescribeValue(v, DescribeUpdate))
}

// nameDigest is like nameValue for the value of instance i that has the given digest.
func (g *ChosenLog) nameDigest(i core.Instance, digest uint64) string {
	if int(i) < len(g.Slots) {
		for _, c := range g.Slots[i].Values {
			if c.Digest == digest {
				return nameValue(c.Value)
			}
		}
	}
	return fmt.Sprintf("value %08x", uint32(digest))
}

// nameChosen is like nameValue for the chosen value of instance i.
func (g *ChosenLog) nameChosen(i core.Instance) string {
	if digest, ok := g.Chosen(i); ok {
		return g.nameDigest(i, digest)
	}
	return "no value"
}

// describeDurable describes the latest durable entry of instance i.
func (l *Ledger) describeDurable(i core.Instance) string {
	if h, ok := l.highest(i); ok {
		return fmt.Sprintf("value %08x in ballot %v", uint32(h.Digest), h.Ballot)
	}
	return "no entry"
}

// describeRestored summarizes what a node has recovered from its log.
func describeRestored(r *core.Restored) string {
	return fmt.Sprintf("Recovery returned commit index %d and the entries %s (instance@ballot), and reported %d as damaged.",
		r.Commit, describeEntries(r.Entries), len(r.Unknown))
}

// nonZeroFields formats a struct like the verb %+v, but omits the fields that are zero.
func nonZeroFields(v any) string {
	var list []string
	for field, value := range reflect.ValueOf(v).Fields() {
		if !value.IsZero() {
			list = append(list, fmt.Sprintf("%s:%+v", field.Name, value))
		}
	}
	return "{" + strings.Join(list, " ") + "}"
}

// Differences lists the fields in which two structs differ, with both values.
func Differences[T any](actual, required T) string {
	var list []string
	for field, value := range reflect.ValueOf(actual).Fields() {
		got := fmt.Sprintf("%+v", value)
		want := fmt.Sprintf("%+v", reflect.ValueOf(required).FieldByIndex(field.Index))
		if got != want {
			list = append(list, fmt.Sprintf("%s is %q instead of %q", field.Name, got, want))
		}
	}
	return strings.Join(list, ", ")
}
