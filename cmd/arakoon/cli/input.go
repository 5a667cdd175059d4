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

// input is what a command reads. A signal ends the reading, which on a terminal could wait for
// ever.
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
	type result struct {
		n   int
		err error
	}
	// own: nobody may write to p once this has returned
	own := make([]byte, len(p))
	came := make(chan result, 1)
	go func() {
		n, err := i.r.Read(own)
		came <- result{n, err}
	}()
	select {
	case r := <-came:
		return copy(p, own[:r.n]), r.err
	case <-i.ctx.Done():
		return 0, i.ctx.Err()
	}
}

// confirm returns nil if the user has given --yes, or types the name of what is about to change.
// warning says what will happen.
func (a *app) confirm(yes bool, name, warning string) error {
	if yes {
		return nil
	}
	if f, ok := a.stdin.(*os.File); ok && !isTerminal(f) {
		return &usageError{warning + "\nIf that is what you want, add --yes"}
	}
	fmt.Fprintf(a.stderr, "%s\nType %s to go on: ", warning, name)
	line, err := bufio.NewReader(a.input()).ReadString('\n')
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if strings.TrimSpace(line) != name {
		return &usageError{"nothing was done"}
	}
	return nil
}
