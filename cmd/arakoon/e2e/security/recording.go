package security

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"slices"
	"strings"
	"sync"
	"time"
)

// recording is every byte that an attacker has got.
type recording struct {
	mu      sync.Mutex
	streams map[string][]*stream // by where it has got them, in words
}

// stream is the bytes of one direction of one connection.
type stream struct {
	of    *recording
	bytes []byte
}

// add begins a stream.
func (r *recording) add(source string) io.Writer {
	r.mu.Lock()
	defer r.mu.Unlock()
	if r.streams == nil {
		r.streams = map[string][]*stream{}
	}
	s := &stream{of: r}
	r.streams[source] = append(r.streams[source], s)
	return s
}

// Write implements io.Writer.
func (s *stream) Write(b []byte) (int, error) {
	s.of.mu.Lock()
	defer s.of.mu.Unlock()
	s.bytes = append(s.bytes, b...)
	return len(b), nil
}

// search returns an error if a source has given a secret away, or nothing at all. The keys of secrets
// say in words what each is.
func (r *recording) search(source string, secrets map[string]string) error {
	r.mu.Lock()
	defer r.mu.Unlock()
	streams := r.streams[source]
	if !slices.ContainsFunc(streams, func(s *stream) bool { return len(s.bytes) > 0 }) {
		return fmt.Errorf("%s the stranger has got no byte, so it shows nothing", source)
	}
	found := slices.DeleteFunc(slices.Sorted(maps.Keys(secrets)), func(what string) bool {
		return !slices.ContainsFunc(streams, func(s *stream) bool { return bytes.Contains(s.bytes, []byte(secrets[what])) })
	})
	if len(found) > 0 {
		return fmt.Errorf("%s the stranger has learnt %s", source, strings.Join(found, ", "))
	}
	return nil
}

// relay returns an address whose connections are passed on to another one and recorded, until ctx ends.
func (s *stage) relay(ctx context.Context, source, to string) (string, error) {
	own, err := freeAddress()
	if err != nil {
		return "", err
	}
	s = s.with(nil)
	_, err = s.listen(ctx, own, func(caller net.Conn) {
		if node, err := s.dial(ctx, to); err == nil {
			go s.pass(source, caller, node)
			s.pass(source, node, caller)
		}
	})
	return own, err
}

func (s *stage) pass(source string, to, from net.Conn) {
	_, _ = io.Copy(to, io.TeeReader(from, s.recorded.add(source))) // until one of the two ends it
	_ = to.Close()
}

// withRelays starts each node with a file that has relays in place of the messaging ports of the others.
func withRelays(ctx context.Context, s *stage) error {
	for _, name := range s.c.Names() {
		var ports []string // the real one and the relay's, in turn
		for _, peer := range s.peersOf(name) {
			relay, err := s.relay(ctx, betweenNodes, s.peerAddress(peer))
			if err != nil {
				return err
			}
			ports = append(ports, portLine(s.peerAddress(peer)), portLine(relay))
		}
		if err := s.startWith(ctx, name, strings.NewReplacer(ports...)); err != nil {
			return err
		}
	}
	return nil
}

func portLine(address string) string {
	_, port, _ := net.SplitHostPort(address)
	return "messaging_port = " + port + "\n"
}

// startWith changes the cluster's file until a node has started and read it.
func (s *stage) startWith(ctx context.Context, name string, change *strings.Replacer) error {
	var before string
	err := s.c.Edit(func(text string) string { before = text; return change.Replace(text) })
	if err != nil {
		return err
	}
	for err = s.c.Start(name); err == nil; err = errors.Join(ctx.Err(), s.c.Failed()) {
		if _, silent := s.c.Brief(ctx, name); silent == nil {
			return s.c.Edit(func(string) string { return before })
		}
		time.Sleep(pace)
	}
	return err
}
