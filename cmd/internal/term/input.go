package term

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"strings"

	"golang.org/x/sys/unix"
	xterm "golang.org/x/term"
)

// Input returns standard input as a reader that a termination signal interrupts. A plain read from
// a terminal could block forever.
func (a *App) Input() io.Reader {
	if a.Ctx == nil {
		return a.Stdin
	}
	return NewInterruptibleReader(a.Ctx, a.Stdin)
}

// NewInterruptibleReader returns a reader that stops waiting for r and fails once ctx is done.
func NewInterruptibleReader(ctx context.Context, r io.Reader) io.Reader {
	return &interruptibleReader{ctx, r}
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
	n, err := CallUntilDone(i.ctx, func() (int, error) { return i.r.Read(buf) })
	return copy(p, buf[:n]), err
}

// CallUntilDone returns the result of a call that cannot be cancelled. If ctx is done first, it
// returns ctx.Err() and leaves the call running in its own goroutine.
func CallUntilDone[T any](ctx context.Context, call func() (T, error)) (value T, err error) {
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

// Confirm prints warning and asks the user to confirm an operation by typing name. It returns nil
// if the user does so, or immediately if yes is set. If standard input is not a terminal, it
// returns a usage error instead of prompting.
func (a *App) Confirm(yes bool, name, warning string) error {
	if yes {
		return nil
	}
	if f, ok := a.Stdin.(*os.File); ok && !IsTerminal(f) {
		return UsageErrorf("%s\nTo confirm, add --yes", warning)
	}
	fmt.Fprintf(a.Stderr, "%s\nType %s to continue: ", warning, name)
	line, err := bufio.NewReader(a.Input()).ReadString('\n')
	if err != nil && !errors.Is(err, io.EOF) {
		return err
	}
	if strings.TrimSpace(line) != name {
		return UsageErrorf("not confirmed; nothing was changed")
	}
	return nil
}

// IsTerminal reports whether w is a file that refers to a terminal.
func IsTerminal(w any) bool {
	f, ok := w.(*os.File)
	if !ok {
		return false
	}
	_, err := unix.IoctlGetWinsize(int(f.Fd()), unix.TIOCGWINSZ)
	return err == nil
}

// CanPrompt reports whether standard input is a terminal.
func (a *App) CanPrompt() bool {
	f, ok := a.Stdin.(*os.File)
	return ok && xterm.IsTerminal(int(f.Fd()))
}

// PromptSecret reads a line from the terminal without echo. It turns the echo on again even if a
// signal cancels ctx. CanPrompt must be true.
func (a *App) PromptSecret(ctx context.Context, prompt string) (string, error) {
	terminal := int(a.Stdin.(*os.File).Fd())
	state, err := xterm.GetState(terminal)
	if err != nil {
		return "", err
	}
	fmt.Fprint(a.Stderr, prompt)
	defer fmt.Fprintln(a.Stderr)
	line, err := CallUntilDone(ctx, func() ([]byte, error) { return xterm.ReadPassword(terminal) })
	if err != nil {
		_ = xterm.Restore(terminal, state) // the command fails in any case
	}
	return string(line), err
}
