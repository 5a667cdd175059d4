package cli

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"strconv"
	"syscall"
	"time"

	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// remote is a connection to the client port of one node, for the commands that
// look after its files. They may take long, so nothing but the context bounds them.
type remote struct {
	nc    net.Conn
	r     *bufio.Reader
	label string // "node NAME", for errors
	// release stops the watch of the context.
	release func() bool
	redial  func() (*remote, error) // makes another connection to the node
}

// dialTimeout bounds the attempt to reach one address of a node.
const dialTimeout = 5 * time.Second

// dialRemote connects to the first address of a node that answers, each within timeout.
func dialRemote(ctx context.Context, cfg *config.Config, n *config.Node, timeout time.Duration) (*remote, error) {
	d, err := cfg.ClientDialer()
	if err != nil {
		return nil, err
	}
	var errs []error
	for _, ip := range n.IPs {
		limited, cancel := context.WithTimeout(ctx, min(dialTimeout, timeout))
		nc, err := d.Dial(limited, n.Name, net.JoinHostPort(ip, strconv.Itoa(n.ClientPort)))
		cancel()
		if err != nil {
			errs = append(errs, err)
			continue
		}
		r := &remote{nc: nc, r: bufio.NewReader(nc), label: "node " + n.Name}
		r.redial = func() (*remote, error) { return dialRemote(ctx, cfg, n, timeout) }
		r.release = context.AfterFunc(ctx, func() { _ = nc.Close() }) // ends reads and writes
		if err := r.greet(cfg.ClusterID, timeout); err != nil {
			r.close()
			errs = append(errs, err)
			continue
		}
		return r, nil
	}
	return nil, fmt.Errorf("node %s: %w", n.Name, errors.Join(errs...))
}

// greet sends WHO_MASTER, which any node answers at once. So a node that hangs or belongs to
// another cluster is noticed before the real command, which has no time-out.
func (r *remote) greet(cluster string, timeout time.Duration) error {
	if err := r.nc.SetDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	if _, err := r.nc.Write(wire.AppendCommand(wire.AppendPrologue(nil, cluster), wire.OpWhoMaster)); err != nil {
		return err
	}
	reply, err := wire.ReadReply(r.r, wire.OpWhoMaster)
	switch mistake := client.TLSMistake(reply.Err, err); {
	case mistake != nil:
		return mistake
	case errors.Is(err, os.ErrDeadlineExceeded):
		return context.DeadlineExceeded
	case err != nil:
		return errors.New("the node closed the connection before it answered: it has just stopped, or it is of another cluster, or this isn't its client_port")
	}
	return r.nc.SetDeadline(time.Time{})
}

func (r *remote) close() {
	r.release()
	_ = r.nc.Close() // what counts has been read
}

// ask sends a command and reads the first answer to it.
func (r *remote) ask(ctx context.Context, op wire.Op, request []byte) (wire.Reply, error) {
	if _, err := r.nc.Write(request); err != nil {
		return wire.Reply{}, r.connectionError(ctx, err)
	}
	reply, err := wire.ReadReply(r.r, op)
	if err != nil {
		return reply, r.connectionError(ctx, err)
	}
	if reply.Err != nil {
		return reply, r.refused(reply.Err)
	}
	return reply, nil
}

// connectionError explains a failed read or write, and names the node.
func (r *remote) connectionError(ctx context.Context, err error) error {
	switch {
	case ctx.Err() != nil:
		err = ctx.Err()
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, syscall.ECONNRESET):
		err = errors.New("the node closed the connection: it has stopped, or is stopping")
	}
	return fmt.Errorf("%s: %w", r.label, err)
}

func (r *remote) refused(e *command.Error) error {
	if e.Code == command.CodeDenied {
		return fmt.Errorf("%s: %w: %s", r.label, client.ErrDenied, e.Message)
	}
	return fmt.Errorf("%s: %w", r.label, e)
}

// do sends a command whose answer has no result.
func (r *remote) do(ctx context.Context, op wire.Op, request []byte) error {
	_, err := r.ask(ctx, op, request)
	return err
}

// collapse asks for a collapse and reports each step: done of total.
func (r *remote) collapse(ctx context.Context, keep int32, step func(done, total int)) error {
	reply, err := r.ask(ctx, wire.OpCollapseTLogs, wire.AppendCollapse(nil, keep))
	if err != nil {
		return err
	}
	total := int(reply.Count)
	for done := range total {
		_, failure, err := wire.ReadCollapseStep(r.r)
		switch {
		case err != nil:
			return r.connectionError(ctx, err)
		case failure != nil:
			return r.refused(failure)
		}
		step(done+1, total)
	}
	return nil
}

// backup writes the node's backup to w. A master refuses GET_DB; unless anyMaster is false it is asked
// again with BACKUP, which older builds don't know.
func (r *remote) backup(ctx context.Context, w io.Writer, anyMaster bool, progress func(done, total int64)) error {
	reply, err := r.ask(ctx, wire.OpGetDB, wire.AppendCommand(nil, wire.OpGetDB))
	if anyMaster && reply.Err != nil && reply.Err.Message == wire.MsgOnMaster {
		if r, err = r.redial(); err != nil {
			return err
		}
		defer r.close()
		reply, err = r.ask(ctx, wire.OpBackup, wire.AppendCommand(nil, wire.OpBackup))
	}
	if reply.Err != nil && reply.Err.Message == wire.MsgOnWitness {
		return fmt.Errorf("%w; back up a node that has data: arakoon node status lists them", err)
	}
	if err != nil {
		return err
	}
	return r.save(ctx, w, reply.Count, progress)
}

// save copies size bytes, telling how far it is.
func (r *remote) save(ctx context.Context, w io.Writer, size int64, progress func(done, total int64)) error {
	const step = 1 << 20
	for done := int64(0); done < size; {
		n, err := io.CopyN(w, r.r, min(step, size-done))
		done += n
		if errors.As(err, new(*os.PathError)) {
			return err // it is w that failed
		}
		if err != nil {
			return r.connectionError(ctx, err)
		}
		progress(done, size)
	}
	return nil
}
