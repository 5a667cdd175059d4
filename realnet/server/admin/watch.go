package admin

import (
	"bufio"
	"cmp"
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

// maxWatchers is the maximum number of concurrent /watch requests. It leaves half of the port's
// connections available for other requests.
const maxWatchers = maxConnections / 2

// watch streams the changes under a prefix as one line of JSON per batch. The caller needs the same
// permissions as on the client port. If the node ends the watch, the last line contains the error
// and a resume token.
func (s *Server) watch(w http.ResponseWriter, r *http.Request) {
	user, err := s.authorizeRead(r)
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
		http.Error(w, fmt.Sprintf("the admin port allows at most %d watchers: use another node, or arakoon watch", maxWatchers), http.StatusServiceUnavailable)
		return
	}
	out := &watchResponse{w: w, conn: connectionOf(r), token: from}
	out.end(s.clients.Watch(r.Context(), out.conn.Conn, user, prefix, from, func(batches []watch.Batch, written func(int)) error {
		// The token may have been revoked, or the certificate may no longer identify the user.
		if current, err := s.authorizeRead(r); err != nil || current != user {
			return &command.Error{Code: command.CodeDenied, Message: cmp.Or(err, errNoIdentity).Error()}
		}
		out.written = written
		return out.write(batches)
	}))
}

// watchArguments parses the query of a /watch request. It rejects unknown parameters, because a
// misspelt "prefix" would otherwise watch all keys.
func watchArguments(r *http.Request) (prefix string, from watch.ResumeToken, err error) {
	query, err := url.ParseQuery(r.URL.RawQuery)
	prefix = query.Get("prefix")
	token := query.Get("from")
	query.Del("prefix")
	query.Del("from")
	if err != nil || len(query) > 0 || r.Method != http.MethodGet {
		return "", from, errors.New("invalid request: use GET /watch?prefix=PREFIX or /watch?prefix=PREFIX&from=TOKEN, with the prefix URL-encoded")
	}
	from, err = watch.ParseResumeToken(token)
	return prefix, from, err
}

// watchResponse writes the streaming response to a /watch request.
type watchResponse struct {
	w    http.ResponseWriter
	conn *connection
	// body buffers the response body. It is nil until the first batch is written. Write errors are
	// sticky and are returned by Flush.
	body    *bufio.Writer
	token   watch.ResumeToken // resume token of the last batch written
	written func(bytes int)   // reports the progress of the current batches
}

// Write implements io.Writer for watchResponse.body.
func (l *watchResponse) Write(b []byte) (int, error) {
	n, err := l.w.Write(b)
	l.written(n)
	return n, err
}

func (l *watchResponse) write(batches []watch.Batch) error {
	if l.body == nil {
		l.w.Header().Set("Content-Type", "application/x-ndjson")
		l.w.Header().Set("Cache-Control", "no-store")
		l.w.Header().Set("X-Content-Type-Options", "nosniff")
		l.body = bufio.NewWriter(l)
	}
	for _, b := range batches {
		writeBatch(l.body, b)
		l.token = b.ResumeToken
	}
	defer l.conn.slot.SetBusy() // prevent eviction as an idle connection
	return errors.Join(l.body.Flush(), http.NewResponseController(l.w).Flush())
}

// end reports to the client why the node ended or rejected the watch.
func (l *watchResponse) end(err error) {
	e, byNode := errors.AsType[*command.Error](err)
	switch {
	case !byNode: // the client has disconnected
	case l.body != nil:
		l.token.Partial = l.token.Partial || e.Message == wire.MsgInDoubt
		// Encode fails only if the client has disconnected.
		_ = json.NewEncoder(l.w).Encode(map[string]any{"api_version": APIVersion, "error": e.Message, "place": l.token})
	case e.Code == command.CodeDenied:
		deny(l.w, e)
	case e.Code == command.CodeBadInput:
		http.Error(l.w, e.Message, http.StatusBadRequest)
	default:
		http.Error(l.w, e.Message, http.StatusServiceUnavailable)
	}
}

// writeBatch writes a batch as one line of JSON, in the same format as "arakoon watch". It encodes
// incrementally, because the JSON form can be six times as large as the batch.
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
	fmt.Fprintf(w, `],"content":%t,"place":"%v","reset":%t}`+"\n", b.Content, b.ResumeToken, b.Reset)
}

// writeField writes a key or value as a JSON field called name. If b is not valid UTF-8, it is
// base64-encoded and "_base64" is appended to the field name.
func writeField(w *bufio.Writer, name string, b []byte) {
	const chunkSize = 3 << 10 // a multiple of 3, so that base64 pads only the last chunk
	defer fmt.Fprint(w, `"`)
	if !utf8.Valid(b) {
		fmt.Fprintf(w, `"%s_base64":"`, name)
		for part := range slices.Chunk(b, chunkSize) {
			fmt.Fprint(w, base64.StdEncoding.EncodeToString(part))
		}
		return
	}
	fmt.Fprintf(w, `"%s":"`, name)
	for len(b) > 0 {
		n := min(len(b), chunkSize)
		for n < len(b) && !utf8.RuneStart(b[n]) {
			n++
		}
		quoted, _ := json.Marshal(string(b[:n])) // marshalling a string cannot fail
		fmt.Fprintf(w, "%s", quoted[1:len(quoted)-1])
		b = b[n:]
	}
}
