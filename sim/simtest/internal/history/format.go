package history

import (
	"fmt"
	"reflect"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// FormatTime formats a time in nanoseconds since the start of the run.
func FormatTime(ns int64) string { return fmt.Sprintf("%.4f s", float64(ns)/1e9) }

func shorten(text string) string {
	const most = 160
	if len(text) > most {
		return strings.ToValidUTF8(text[:most], "") + "..."
	}
	return text
}

func count(n int, noun string) string {
	if n == 1 {
		return "1 " + noun
	}
	return fmt.Sprint(n, " ", noun, "s")
}

// title identifies the call in the text of a Violation.
func (c *Call) title() string {
	if c.Observation != nil {
		return c.Observation.Describe()
	}
	return fmt.Sprintf("call %d of client %d, %v", c.Number, c.Client, c)
}

// String formats the request as a function call, for example TestAndSet("k", none, "v").
func (c *Call) String() string {
	var text string
	switch {
	case c.Watch != nil:
		text = c.Watch.request()
	case c.Etcd != nil:
		text = etcdRequest(c.Etcd)
	case c.Update != nil:
		text = nativeRequest(c.Update)
	default:
		text = nativeRequest(c.Query)
	}
	switch {
	case c.Local && c.Etcd != nil:
		return "serializable " + shorten(text)
	case c.Local:
		return "local " + shorten(text)
	default:
		return shorten(text)
	}
}

// Returned formats the result or the error of the call.
func (c *Call) Returned() string {
	switch {
	case c.Observation != nil:
		return "this response"
	case c.Watch != nil:
		return c.Watch.result()
	case c.End == 0:
		return "no response yet"
	case c.Outcome != Answered:
		return shorten(fmt.Sprint("error: ", c.Err))
	case c.Etcd != nil:
		return shorten(etcdResult(c.Etcd, c.EtcdResult))
	case c.Update != nil:
		return shorten(c.Result.String())
	default:
		return shorten(c.Response.String())
	}
}

// slowCall is the duration from which a call counts as slow. Calls to a healthy cluster take much less.
const slowCall = int64(100 * time.Millisecond)

// IsSlow reports whether the call took effect or returned long after it began. In a list that is sorted by the
// start of the calls, it may then precede calls that took effect earlier.
func (c *Call) IsSlow() bool {
	end := c.End
	if c.Step != nil {
		end = max(end, c.Step.At)
	}
	return c.Watch == nil && end-c.Begin >= slowCall
}

// Timing formats the times at which the call took effect and returned, as far as it did either.
func (c *Call) Timing() string {
	var parts []string
	switch {
	case c.changedKeys():
		parts = append(parts, "took effect at "+FormatTime(c.Step.At))
	case c.Step != nil:
		parts = append(parts, "executed at "+FormatTime(c.Step.At))
	}
	if c.End != 0 {
		parts = append(parts, "returned at "+FormatTime(c.End))
	}
	text := strings.Join(parts, ", ")
	if c.IsSlow() {
		return "SLOW: " + text
	}
	return text
}

// String formats the write, for example: changed "k" from "a" to "b".
func (w Write) String() string {
	key := w.Span().String()
	switch {
	case !w.Before.Some && !w.After.Some:
		return fmt.Sprintf("created and deleted %s", key)
	case !w.Before.Some:
		return fmt.Sprintf("created %s with %s", key, quote(w.After.Bytes))
	case !w.After.Some:
		return fmt.Sprintf("deleted %s, which was %s", key, quote(w.Before.Bytes))
	case w.Before.Equal(w.After):
		return fmt.Sprintf("set %s to %s again", key, quote(w.After.Bytes))
	default:
		before, after := quoteDifference(w.Before.Bytes, w.After.Bytes)
		return fmt.Sprintf("changed %s from %s to %s", key, before, after)
	}
}

// String formats the span, for example: prefix "jobs/".
func (s Span) String() string { return shorten(etcdSpan(s.Span)) }

func (s *Step) returned() string {
	if s.Etcd != nil {
		return shorten(etcdResult(s.Etcd, s.EtcdResult))
	}
	return shorten(s.Result.String())
}

// DescribeValue formats the updates in the log entry v that may call user functions.
func DescribeValue(v core.Value) string {
	var texts []string
	updates, _ := v.Updates() // cannot fail, because a node has already applied v
	for _, encoded := range updates {
		if u, err := command.Decode(encoded); err == nil && command.MayClose(u) {
			texts = append(texts, shorten(nativeRequest(u)))
		}
	}
	if len(texts) == 0 {
		return "a log entry"
	}
	return strings.Join(texts, ", ")
}

func join[T any](all []T, separator string, format func(T) string) string {
	var texts []string
	for _, v := range all {
		texts = append(texts, format(v))
	}
	return strings.Join(texts, separator)
}

func nativeRequest(request any) string {
	v := reflect.ValueOf(request)
	var args []string
	for _, field := range v.Fields() {
		args = append(args, argument(field.Interface()))
	}
	return v.Type().Name() + "(" + strings.Join(args, ", ") + ")"
}

func argument(a any) string {
	switch a := a.(type) {
	case []byte:
		return quote(a)
	case string, []string:
		return fmt.Sprintf("%+q", a)
	case command.Option:
		if !a.Some {
			return "none"
		}
		return argument(a.Bytes)
	case command.Bound:
		if !a.Some {
			return "open"
		}
		return argument(a.Key)
	case []command.Update:
		return join(a, ", ", func(u command.Update) string { return nativeRequest(u) })
	default:
		return fmt.Sprint(a)
	}
}

const maxQuotedBytes = 40

// quote formats a value, and abbreviates a long one.
func quote(value []byte) string { return quoteFrom(value, 0) }

// quoteFrom is like quote, but omits the bytes before start.
func quoteFrom(value []byte, start int) string {
	end := min(len(value), start+maxQuotedBytes)
	text := fmt.Sprintf("%+q", value[start:end])
	if start > 0 {
		text = "..." + text
	}
	if end < len(value) {
		text += fmt.Sprintf("... (%d bytes)", len(value))
	}
	return text
}

// quoteDifference is like quote for two values, but abbreviates them so that their first difference is visible.
func quoteDifference(a, b []byte) (string, string) {
	common := 0
	for common < min(len(a), len(b)) && a[common] == b[common] {
		common++
	}
	start := 0
	if common >= maxQuotedBytes {
		start = common - maxQuotedBytes/2
	}
	return quoteFrom(a, start), quoteFrom(b, start)
}

// etcdRequest formats a request with the names of the methods of etcd's client.
func etcdRequest(request mvcc.Request) string {
	switch r := request.(type) {
	case mvcc.Range:
		return "Get(" + etcdSpan(r.Span) + optional(", revision %d", r.Revision) + optional(", limit %d", r.Limit) + ")"
	case mvcc.Put:
		return fmt.Sprintf("Put(%+q, %s%s)", r.Key, quote(r.Value), optional(", lease %x", r.Lease))
	case mvcc.DeleteRange:
		return "Delete(" + etcdSpan(r.Span) + ")"
	case mvcc.Txn:
		clauses := optional("if %s ", join(r.If, " and ", etcdCompare)) + optional("then %s ", join(r.Then, ", ", etcdRequest)) + optional("else %s", join(r.Else, ", ", etcdRequest))
		return "Txn(" + strings.TrimSpace(clauses) + ")"
	case mvcc.Grant:
		return fmt.Sprintf("Grant(%d s)", r.TTL)
	case mvcc.Revoke:
		return fmt.Sprintf("Revoke(%x)", r.ID)
	default:
		return nativeRequest(r)
	}
}

// optional formats v unless it is the zero value.
func optional[T comparable](format string, v T) string {
	var zero T
	if v == zero {
		return ""
	}
	return fmt.Sprintf(format, v)
}

func etcdSpan(s mvcc.Span) string {
	last := len(s.Key) - 1
	switch {
	case s.End == "":
		return argument(s.Key)
	case s.End == mvcc.NoEnd:
		return "from " + argument(s.Key)
	case len(s.End) == len(s.Key) && s.End[:last] == s.Key[:last] && s.End[last] == s.Key[last]+1:
		return "prefix " + argument(s.Key)
	default:
		return argument(s.Key) + " to " + argument(s.End)
	}
}

func etcdCompare(c mvcc.Compare) string {
	field := map[mvcc.Field]string{mvcc.FieldVersion: "Version", mvcc.FieldCreateRevision: "CreateRevision", mvcc.FieldModRevision: "ModRevision",
		mvcc.FieldValue: "Value", mvcc.FieldLease: "LeaseValue"}[c.Field]
	relation := map[mvcc.Relation]string{mvcc.Equal: "=", mvcc.Greater: ">", mvcc.Less: "<", mvcc.NotEqual: "!="}[c.Relation]
	operand := fmt.Sprint(c.Number)
	if c.Field == mvcc.FieldValue {
		operand = quote(c.Value)
	}
	return fmt.Sprintf("%s(%s) %s %s", field, etcdSpan(c.Span), relation, operand)
}

func etcdResult(request mvcc.Request, r mvcc.Result) string {
	switch request := request.(type) {
	case mvcc.Range:
		entries := join(r.Entries, ", ", func(e mvcc.Entry) string {
			if request.Span.End == "" {
				return fmt.Sprintf("%s (modified at %d)", quote(e.Value), e.ModRevision)
			}
			return fmt.Sprintf("%+q: %s", e.Key, quote(e.Value))
		})
		if entries == "" {
			entries = fmt.Sprint(r.Count, " keys")
		}
		return fmt.Sprintf("%s at revision %d", entries, r.Revision)
	case mvcc.DeleteRange:
		return fmt.Sprintf("%d deleted at revision %d", r.Count, r.Revision)
	case mvcc.Txn:
		if r.Succeeded {
			return fmt.Sprintf("succeeded at revision %d", r.Revision)
		}
		return fmt.Sprintf("not succeeded at revision %d", r.Revision)
	case mvcc.Grant:
		return fmt.Sprintf("lease %x for %d s", r.Leases[0].ID, r.Leases[0].TTL)
	default:
		return fmt.Sprintf("revision %d", r.Revision)
	}
}
