package admin

import (
	"bufio"
	"encoding/base64"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"slices"
	"unicode/utf8"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/watch"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// maxWatchers is how many of the port's connections may watch. The others stay for operators.
const maxWatchers = maxConnections / 2

// watch follows a prefix for a caller that could read it at the client port: one line of JSON per batch.
// If the node ends the watch, a last line has the reason and the place to go on from.
func (s *Server) watch(w http.ResponseWriter, r *http.Request) {
	user, err := s.mayRead(r)
	if err != nil {
		deny(w, err)
		return
	}
	prefix, from, err := watchArguments(r)
	if err != nil {
		http.Error(w, err.Error(), http.StatusBadRequest)
		return
	}
	defer s.watchers.Add(-1)
	if s.watchers.Add(1) > maxWatchers {
		http.Error(w, fmt.Sprintf("the admin port takes %d watchers: ask another node, or use arakoon watch", maxWatchers), http.StatusServiceUnavailable)
		return
	}
	out := &watchLines{w: w, conn: connectionOf(r), place: from}
	out.end(s.clients.Watch(r.Context(), out.conn.Conn, user, prefix, from, func(batches []watch.Batch) error {
		if _, err := s.mayRead(r); err != nil { // its token may have been removed
			return &command.Error{Code: command.CodeDenied, Message: err.Error()}
		}
		return out.write(batches)
	}))
}

// watchArguments refuses a query that it doesn't understand: a misspelt prefix would follow all keys.
func watchArguments(r *http.Request) (prefix string, from watch.ResumeToken, err error) {
	query, err := url.ParseQuery(r.URL.RawQuery)
	prefix, place := query.Get("prefix"), query.Get("from")
	query.Del("prefix")
	query.Del("from")
	if err != nil || len(query) > 0 || r.Method != http.MethodGet {
		return "", from, errors.New("ask for GET /watch?prefix=PREFIX or /watch?prefix=PREFIX&from=PLACE, with the prefix URL-encoded")
	}
	from, err = watch.ParseResumeToken(place)
	return prefix, from, err
}

// watchLines is the answer to a watch.
type watchLines struct {
	w     http.ResponseWriter
	conn  *connection
	body  *bufio.Writer     // nil before the first batch; it keeps its first error
	place watch.ResumeToken // of the last batch
}

func (l *watchLines) write(batches []watch.Batch) error {
	if l.body == nil {
		l.w.Header().Set("Content-Type", "application/x-ndjson")
		l.w.Header().Set("Cache-Control", "no-store")
		l.w.Header().Set("X-Content-Type-Options", "nosniff")
		l.body = bufio.NewWriter(l.w)
	}
	for _, b := range batches {
		writeBatch(l.body, b)
		l.place = b.Place
	}
	defer l.conn.slot.SetBusy() // it must not make way as an idle connection
	return errors.Join(l.body.Flush(), http.NewResponseController(l.w).Flush())
}

// end tells why the node has ended or refused the watch.
func (l *watchLines) end(err error) {
	e, byNode := errors.AsType[*command.Error](err)
	switch {
	case !byNode: // the caller is gone
	case l.body != nil:
		l.place.Partial = l.place.Partial || e.Message == wire.MsgInDoubt
		_ = json.NewEncoder(l.w).Encode(map[string]any{"api_version": APIVersion, "error": e.Message, "place": l.place}) // an error means that nobody reads it
	case e.Code == command.CodeDenied:
		deny(l.w, e)
	case e.Code == command.CodeBadInput:
		http.Error(l.w, e.Message, http.StatusBadRequest)
	default:
		http.Error(l.w, e.Message, http.StatusServiceUnavailable)
	}
}

// writeBatch writes the line that arakoon watch prints, too. It encodes little at a time: as JSON a batch
// may have six times its size.
func writeBatch(w *bufio.Writer, b watch.Batch) {
	fmt.Fprintf(w, `{"api_version":%d,"changes":[`, APIVersion)
	for i, c := range b.Changes {
		if i > 0 {
			fmt.Fprint(w, ",")
		}
		fmt.Fprint(w, "{")
		writeField(w, "key", []byte(c.Key))
		fmt.Fprintf(w, `,"kind":"%v"`, c.Kind)
		if c.Kind == watch.Set {
			fmt.Fprint(w, ",")
			writeField(w, "value", c.Value)
		}
		fmt.Fprint(w, "}")
	}
	fmt.Fprintf(w, `],"content":%t,"place":"%v","reset":%t}`+"\n", b.Content, b.Place, b.Reset)
}

// writeField writes a key or value: as text under its name, or under name_base64 if it isn't text.
func writeField(w *bufio.Writer, name string, b []byte) {
	const stretch = 3 << 10 // base64 pads only what is no multiple of three
	defer fmt.Fprint(w, `"`)
	if !utf8.Valid(b) {
		fmt.Fprintf(w, `"%s_base64":"`, name)
		for part := range slices.Chunk(b, stretch) {
			fmt.Fprint(w, base64.StdEncoding.EncodeToString(part))
		}
		return
	}
	fmt.Fprintf(w, `"%s":"`, name)
	for len(b) > 0 {
		n := min(len(b), stretch)
		for n < len(b) && !utf8.RuneStart(b[n]) {
			n++
		}
		quoted, _ := json.Marshal(string(b[:n])) // a string can't fail
		fmt.Fprintf(w, "%s", quoted[1:len(quoted)-1])
		b = b[n:]
	}
}
