package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"
)

// input returns standard input as a reader that a termination signal interrupts. A plain read from
// a terminal could block forever.
func (a *app) input() io.Reader {
	if a.ctx == nil {
		return a.stdin
	}
	return &interruptibleReader{a.ctx, a.stdin}
}

type interruptibleReader struct {
	ctx context.Context
	r   io.Reader
}

// Read implements io.Reader.
func (i *interruptibleReader) Read(p []byte) (int, error) {
	// Read into a private buffer, because the goroutine may outlive this call and must not write to
	// p after Read has returned.
	buf := make([]byte, len(p))
	n, err := callUntilDone(i.ctx, func() (int, error) { return i.r.Read(buf) })
	return copy(p, buf[:n]), err
}

// callUntilDone returns the result of a call that cannot be cancelled. If ctx is done first, it
// returns ctx.Err() and leaves the call running in its own goroutine.
func callUntilDone[T any](ctx context.Context, call func() (T, error)) (value T, err error) {
	type result struct {
		value T
		err   error
	}
	done := make(chan result, 1)
	go func() {
		value, err := call()
		done <- result{value, err}
	}()
	select {
	case r := <-done:
		return r.value, r.err
	case <-ctx.Done():
		return value, ctx.Err()
	}
}

// confirm prints warning and asks the user to confirm an operation by typing name. It returns nil
// if the user does so, or immediately if yes is set. If standard input is not a terminal, it
// returns a usage error instead of prompting.
func (a *app) confirm(yes bool, name, warning string) error {
	if yes {
		return nil
	}
	if f, ok := a.stdin.(*os.File); ok && !isTerminal(f) {
		return &usageError{warning + "\nTo confirm, add --yes"}
	}
	fmt.Fprintf(a.stderr, "%s\nType %s to continue: ", warning, name)
	line, err := bufio.NewReader(a.input()).ReadString('\n')
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if strings.TrimSpace(line) != name {
		return &usageError{"not confirmed; nothing was changed"}
	}
	return nil
}
