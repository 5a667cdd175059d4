package datacmd

import (
	"bufio"
	"bytes"
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/exec"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/openvstorage/arakoon-go/cmd/internal/keyspace"
	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/realnet/client"
)

// WatchCommand returns the command "arakoon watch".
func WatchCommand(a *term.App) *cobra.Command {
	var from, command string
	c := &cobra.Command{
		Use:   "watch PREFIX",
		Short: "Print the entries with a prefix and stream their changes",
		Long: `Print the current entries with PREFIX, and then every change to them in order, until
Ctrl-C. If a node fails, the watch continues on another node. --timeout applies only
until the first response. A "reset" row means that all earlier state must be
discarded, because the full contents follow.

With --output json, each line contains either all changes that one log entry made,
or a part of the initial contents. The "place" field of a line is a resume token to
pass to --from.

With --exec, each change runs the shell command COMMAND instead of being printed.
The commands run one at a time. COMMAND receives the value on standard input, and
the environment variables ARAKOON_CHANGE (set, delete, delete-prefix or reset),
ARAKOON_KEY and ARAKOON_INSTANCE (the log index). If COMMAND fails, the watch stops
and prints a resume token that points to the start of the current log entry. After
you resume, COMMAND may therefore run twice for the same change.

With --etcd, revisions take the place of log entries: the resume token is a
revision, and COMMAND receives ARAKOON_REVISION instead of ARAKOON_INSTANCE. The
command asks the master for new changes ten times a second. If changes that it has
not printed have been compacted, it prints a warning and a reset.`,
		Example: `  arakoon watch config/
  arakoon watch config/ --output json --from "$token"
  arakoon watch config/ --exec 'echo "$ARAKOON_CHANGE $ARAKOON_KEY $(cat)"'
  arakoon watch app/ --etcd --from 42`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			prefix, err := a.DecodeKey(args[0])
			if err != nil {
				return err
			}
			if err := keyspace.CheckToken(from, a.Flags.Etcd); err != nil {
				return term.UsageErrorf("--from: %v", err)
			}
			if command == "" && cmd.Flags().Changed("exec") {
				return term.UsageErrorf("--exec: the command is empty")
			}
			w := &prefixWatch{app: a, prefix: prefix, command: command}
			w.resumeToken.Store(&from)
			return withKeySpace(a, nil, func(s keySpaces) error { return w.run(cmd.Context(), s.selected) })
		},
	}
	c.Flags().StringVar(&from, "from", "", "resume an earlier watch of the same prefix after this `TOKEN`")
	c.Flags().StringVar(&command, "exec", "", "run this `COMMAND` for each change")
	addEtcdFlag(a, c)
	return c
}

// prefixWatch holds the state of a running watch command.
type prefixWatch struct {
	app             *term.App
	prefix, command string
	resumeToken     atomic.Pointer[string] // position after the last batch that was fully processed
	started         bool                   // set once the first batch has arrived
	outage          bool                   // true from the report of an outage until the watch recovers
}

// execGracePeriod is the time that an --exec command has to exit after SIGTERM before it is killed.
const execGracePeriod = 2 * time.Second

// errStdoutClosed indicates that the reader of standard output has closed the pipe.
var errStdoutClosed = errors.New("standard output is closed")

// run watches the prefix until an error occurs or ctx is cancelled, and then prints the resume
// token. Cancellation is not an error, and makes run return even if a write to standard output is
// blocked.
func (w *prefixWatch) run(ctx context.Context, space keyspace.Space) error {
	ended := make(chan error, 1)
	go func() { ended <- w.follow(ctx, space) }()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(execGracePeriod+time.Second, func() { ended <- nil }) })()
	err := <-ended
	if err == errStdoutClosed {
		return nil
	}
	if place := w.resumeToken.Load(); *place != "" && !errors.Is(err, client.ErrRefused) {
		fmt.Fprintf(w.app.Stderr, "to resume: --from %s\n", *place)
	}
	if ctx.Err() != nil {
		return nil
	}
	return err
}

func (w *prefixWatch) follow(ctx context.Context, space keyspace.Space) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	first := time.AfterFunc(w.app.Flags.Timeout, cancel)
	defer first.Stop()
	for b, err := range space.Watch(ctx, w.prefix, *w.resumeToken.Load(), w.warnOnce) {
		if errors.Is(err, context.Canceled) {
			return watchTimeoutError(err)
		}
		first.Stop()
		if err == nil {
			err = w.deliver(ctx, b)
		}
		if err != nil {
			return err
		}
		w.resumeToken.Store(&b.Token)
	}
	return nil
}

// watchTimeoutError converts a cancellation error into a timeout error. It is used when a watch is
// cancelled because its first response did not arrive within --timeout.
func watchTimeoutError(err error) error {
	if e, ok := errors.AsType[*client.Error](err); ok {
		e.Cause = context.DeadlineExceeded
		return e
	}
	return fmt.Errorf("%w: %w", client.ErrUnavailable, context.DeadlineExceeded)
}

func (w *prefixWatch) warnOnce(err error) {
	if w.started && !w.outage {
		w.outage = true
		fmt.Fprintf(w.app.Stderr, "warning: the watch is waiting for an available node: %v\n", err)
	}
}

func (w *prefixWatch) deliver(ctx context.Context, b keyspace.Batch) error {
	if w.outage {
		fmt.Fprintln(w.app.Stderr, "the watch has resumed")
	}
	if b.Gap != "" {
		w.app.PrintWarnings([]string{b.Gap + ", so the watch starts again with the current entries"})
	}
	header := !w.started && w.app.Flags.Output == term.OutputTable
	w.started = true
	w.outage = false
	switch {
	case isClosedPipe(w.app.Stdout):
		return errStdoutClosed
	case w.command != "":
		return w.eachRow(b, func(r watchRow) error { return w.execute(ctx, r) })
	case w.app.IsJSON():
		return w.app.PrintJSON(w.object(b))
	default:
		return w.print(b, header)
	}
}

// isClosedPipe reports whether out is a pipe whose reader has exited. Checking this lets a pipeline
// such as "arakoon watch | head" finish even if there are no further changes to write.
func isClosedPipe(out io.Writer) bool {
	f, ok := out.(*os.File)
	if !ok {
		return false
	}
	fds := []unix.PollFd{{Fd: int32(f.Fd())}}
	n, _ := unix.Poll(fds, 0) // if Poll fails, the next write detects a closed pipe
	return n > 0 && fds[0].Revents&(unix.POLLERR|unix.POLLHUP) != 0
}

// watchRow is one row in the output of the watch command. It describes either a changed key or a
// reset, which means that the client must discard its earlier view of the keys.
type watchRow struct {
	position    string // instance or revision
	change, key string
	value       []byte // nil if the change has no value
}

func (w *prefixWatch) eachRow(b keyspace.Batch, do func(watchRow) error) (err error) {
	position := fmt.Sprint(b.Position)
	if b.Reset {
		err = do(watchRow{position, "reset", w.app.Show([]byte(w.prefix)), nil})
	}
	for i := 0; i < len(b.Changes) && err == nil; i++ {
		c := b.Changes[i]
		err = do(watchRow{position, c.Kind.String(), w.app.Show([]byte(c.Key)), c.Value})
	}
	return err
}

// print writes the rows of one batch and flushes them. The columns have fixed widths because future
// rows are not known yet.
func (w *prefixWatch) print(b keyspace.Batch, header bool) error {
	table := w.app.Flags.Output == term.OutputTable
	out := bufio.NewWriter(w.app.Stdout)
	if header {
		// Flush reports any write error
		fmt.Fprintf(out, watchColumns+"%-24s  %s\n", w.positionName(), "CHANGE", "KEY", "VALUE")
	}
	return cmp.Or(w.eachRow(b, func(r watchRow) (err error) {
		value := ""
		if r.value != nil {
			value = w.app.Show(r.value)
		}
		switch {
		case !table:
			_, err = fmt.Fprintf(out, "%s\t%s\t%s\t%s\n", r.position, r.change, r.key, value)
		case r.value == nil:
			_, err = fmt.Fprintf(out, watchColumns+"%s\n", r.position, r.change, term.QuotePadded(r.key))
		default:
			_, err = fmt.Fprintf(out, watchColumns+"%-24s  %s\n",
				r.position, r.change, term.QuotePadded(r.key), term.QuotePadded(value))
		}
		return err
	}), out.Flush())
}

// positionName returns the name of watchRow.position, for the table's header and the environment.
func (w *prefixWatch) positionName() string {
	if w.app.Flags.Etcd {
		return "REVISION"
	}
	return "INSTANCE"
}

// watchColumns is the format string for the first two columns.
const watchColumns = "%-10s  %-13s  "

// object returns the JSON representation of a batch. It matches the format of the admin port's
// /watch endpoint.
func (w *prefixWatch) object(b keyspace.Batch) term.Object {
	changes := make([]term.Object, len(b.Changes))
	for i, c := range b.Changes {
		changes[i] = entry(w.app, c.Entry, c.Kind == client.ChangeSet)
		changes[i]["kind"] = c.Kind.String()
	}
	return withRevision(w.app, term.Object{"place": b.Token, "reset": b.Reset, "content": b.Content, "changes": changes},
		b.Position)
}

// execute runs the --exec command for one row. The key and value are passed in the environment and
// on standard input, never in the command string, which prevents shell injection.
func (w *prefixWatch) execute(ctx context.Context, r watchRow) error {
	cmd := exec.CommandContext(ctx, "/bin/sh", "-c", w.command)
	cmd.Env = append(os.Environ(), "ARAKOON_"+w.positionName()+"="+r.position, "ARAKOON_CHANGE="+r.change, "ARAKOON_KEY="+r.key)
	cmd.Stdin = bytes.NewReader(r.value)
	cmd.Stdout = w.app.Stdout
	cmd.Stderr = w.app.Stderr
	cmd.Cancel = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }
	cmd.WaitDelay = execGracePeriod
	// Use a separate process group, so that cancellation also terminates the command's children.
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	switch err := cmd.Run(); {
	case err == nil, errors.Is(err, exec.ErrWaitDelay): // the command succeeded, but a child still holds its pipes
		return nil
	case isClosedPipe(w.app.Stdout):
		return errStdoutClosed
	case errors.Is(err, syscall.E2BIG):
		return fmt.Errorf("the key %.100s... is too long for an environment variable: delete the key, or use --output json", r.key)
	default:
		return fmt.Errorf("the --exec command failed for the %s event on key %.100s: %w", r.change, r.key, err)
	}
}
