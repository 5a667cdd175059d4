package cli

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
	"strconv"
	"strings"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"golang.org/x/sys/unix"

	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
)

func (a *app) watchVerb() *cobra.Command {
	var from, command string
	c := &cobra.Command{
		Use:   "watch PREFIX",
		Short: "print what a prefix holds, and then every change to it",
		Long: `Print what PREFIX holds, and then every change to it, in order, until ctrl-C. When a node
fails the watch goes on at another; --timeout counts only for the first. A row "reset"
says that the content begins anew. With --output json each line has all changes of one
instance, or a piece of the content, and the place from which --from goes on behind it.

--exec runs COMMAND with sh for each row instead, one at a time. It gets ARAKOON_CHANGE
(set, delete, delete-prefix or reset), ARAKOON_KEY and ARAKOON_INSTANCE as the table shows
them, and the value as its input. If it fails the watch ends. The place that it prints
then is before the whole instance: a command may run twice for one change.`,
		Example: `  arakoon watch config/
  arakoon watch config/ --output json --from "$place"
  arakoon watch config/ --exec 'echo "$ARAKOON_CHANGE $ARAKOON_KEY $(cat)"'`,
		Args: cobra.ExactArgs(1),
		RunE: func(cmd *cobra.Command, args []string) error {
			prefix, err := a.key(args[0])
			if err != nil {
				return err
			}
			place, err := client.ParsePlace(from)
			if err != nil {
				return &usageError{"--from: " + err.Error()}
			}
			if command == "" && cmd.Flags().Changed("exec") {
				return &usageError{"--exec: the command is empty"}
			}
			w := &prefixWatch{app: a, prefix: prefix, command: command}
			w.place.Store(&place)
			return a.withConnection(func(c *client.Client, _ *config.Config) error { return w.run(cmd.Context(), c) })
		},
	}
	c.Flags().StringVar(&from, "from", "", "go on behind this `PLACE` of an earlier watch of the prefix")
	c.Flags().StringVar(&command, "exec", "", "run this `COMMAND` for each change")
	return c
}

// prefixWatch is one run of the verb watch.
type prefixWatch struct {
	app             *app
	prefix, command string
	place           atomic.Pointer[client.Place] // all up to here is printed or executed
	begun           bool                         // a batch has come
	outage          bool                         // a warning has said that no node serves
}

// commandGrace is how long a command of --exec has to end after a signal.
const commandGrace = 2 * time.Second

// errNobodyReads says that the other end of standard output is closed.
var errNobodyReads = errors.New("nobody reads the output")

// run follows the prefix, and at the end says from where to go on. A signal ends it well, also while its
// output blocks.
func (w *prefixWatch) run(ctx context.Context, c *client.Client) error {
	ended := make(chan error, 1)
	go func() { ended <- w.follow(ctx, c) }()
	defer context.AfterFunc(ctx, func() { time.AfterFunc(commandGrace+time.Second, func() { ended <- nil }) })()
	err := <-ended
	if err == errNobodyReads {
		return nil
	}
	if place := w.place.Load(); *place != (client.Place{}) && !errors.Is(err, client.ErrRefused) {
		fmt.Fprintf(w.app.stderr, "to go on: --from %v\n", place)
	}
	if ctx.Err() != nil {
		return nil
	}
	return err
}

func (w *prefixWatch) follow(ctx context.Context, c *client.Client) error {
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	first := time.AfterFunc(w.app.flags.timeout, cancel)
	defer first.Stop()
	for b, err := range c.Watch(ctx, w.prefix, *w.place.Load(), client.OnOutage(w.warnOnce)) {
		if errors.Is(err, context.Canceled) {
			return notServed(err)
		}
		first.Stop()
		if err == nil {
			err = w.deliver(ctx, b)
		}
		if err != nil {
			return err
		}
		w.place.Store(&b.Place)
	}
	return nil
}

// notServed returns the error of a watch that no node has served in time.
func notServed(err error) error {
	if e, ok := errors.AsType[*client.Error](err); ok {
		e.Cause = context.DeadlineExceeded
		return e
	}
	return fmt.Errorf("%w: %w", client.ErrUnavailable, context.DeadlineExceeded)
}

func (w *prefixWatch) warnOnce(err error) {
	if w.begun && !w.outage {
		w.outage = true
		fmt.Fprintf(w.app.stderr, "warning: the watch waits for a node: %v\n", err)
	}
}

func (w *prefixWatch) deliver(ctx context.Context, b client.Batch) error {
	if w.outage {
		fmt.Fprintln(w.app.stderr, "the watch goes on")
	}
	header := !w.begun && w.app.flags.output == outputTable
	w.begun = true
	w.outage = false
	switch {
	case isClosedPipe(w.app.stdout):
		return errNobodyReads
	case w.command != "":
		return w.eachRow(b, func(r watchRow) error { return w.execute(ctx, r) })
	case w.app.isJSON():
		return w.app.json(w.object(b))
	default:
		return w.print(b, header)
	}
}

// isClosedPipe lets a pipeline such as "watch | head" end though no further change comes.
func isClosedPipe(out io.Writer) bool {
	f, ok := out.(*os.File)
	if !ok {
		return false
	}
	fds := []unix.PollFd{{Fd: int32(f.Fd())}}
	n, _ := unix.Poll(fds, 0) // after an error the next write tells
	return n > 0 && fds[0].Revents&(unix.POLLERR|unix.POLLHUP) != 0
}

// watchRow is a change, or a reset, as the table shows it.
type watchRow struct {
	instance, change, key string
	value                 []byte // nil: the change has none
}

func (w *prefixWatch) eachRow(b client.Batch, do func(watchRow) error) (err error) {
	instance := fmt.Sprint(b.Place.Instance)
	if b.Reset {
		err = do(watchRow{instance, "reset", w.app.show([]byte(w.prefix)), nil})
	}
	for i := 0; i < len(b.Changes) && err == nil; i++ {
		c := b.Changes[i]
		err = do(watchRow{instance, c.Kind.String(), w.app.show([]byte(c.Key)), c.Value})
	}
	return err
}

// print writes a batch at once. The columns have fixed widths, since later rows are not known yet.
func (w *prefixWatch) print(b client.Batch, header bool) error {
	table, out := w.app.flags.output == outputTable, bufio.NewWriter(w.app.stdout)
	if header {
		fmt.Fprintf(out, watchColumns+"%-24s  %s\n", "INSTANCE", "CHANGE", "KEY", "VALUE") // an error shows at Flush
	}
	return cmp.Or(w.eachRow(b, func(r watchRow) (err error) {
		value := ""
		if r.value != nil {
			value = w.app.show(r.value)
		}
		switch {
		case !table:
			_, err = fmt.Fprintf(out, "%s\t%s\t%s\t%s\n", r.instance, r.change, r.key, value)
		case r.value == nil:
			_, err = fmt.Fprintf(out, watchColumns+"%s\n", r.instance, r.change, inColumn(r.key))
		default:
			_, err = fmt.Fprintf(out, watchColumns+"%-24s  %s\n", r.instance, r.change, inColumn(r.key), inColumn(value))
		}
		return err
	}), out.Flush())
}

// watchColumns is the format of the instance and the change in the table.
const watchColumns = "%-10s  %-13s  "

// inColumn quotes a cell whose blanks at either end would look like padding.
func inColumn(cell string) string {
	if strings.Trim(cell, " ") != cell {
		return strconv.Quote(cell)
	}
	return cell
}

// object is a batch as the admin port has it, too.
func (w *prefixWatch) object(b client.Batch) object {
	changes := make([]object, len(b.Changes))
	for i, c := range b.Changes {
		changes[i] = object{"kind": c.Kind.String()}
		w.app.put(changes[i], "key", []byte(c.Key))
		if c.Kind == client.ChangeSet {
			w.app.put(changes[i], "value", c.Value)
		}
	}
	return object{"place": b.Place, "reset": b.Reset, "content": b.Content, "changes": changes}
}

// execute runs the command of --exec. Keys and values are never a part of what the shell reads.
func (w *prefixWatch) execute(ctx context.Context, r watchRow) error {
	cmd := exec.CommandContext(ctx, "/bin/sh", "-c", w.command)
	cmd.Env = append(os.Environ(), "ARAKOON_INSTANCE="+r.instance, "ARAKOON_CHANGE="+r.change, "ARAKOON_KEY="+r.key)
	cmd.Stdin = bytes.NewReader(r.value)
	cmd.Stdout = w.app.stdout
	cmd.Stderr = w.app.stderr
	cmd.Cancel, cmd.WaitDelay = func() error { return syscall.Kill(-cmd.Process.Pid, syscall.SIGTERM) }, commandGrace
	cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true} // so that what it has started ends with it
	switch err := cmd.Run(); {
	case err == nil, errors.Is(err, exec.ErrWaitDelay): // it has left a process behind, which has its input
		return nil
	case isClosedPipe(w.app.stdout):
		return errNobodyReads
	case errors.Is(err, syscall.E2BIG):
		return fmt.Errorf("the key %.100s... is too long for a command's environment: delete it, or read --output json", r.key)
	default:
		return fmt.Errorf("the command of --exec has failed for %s %.100s: %w", r.change, r.key, err)
	}
}
