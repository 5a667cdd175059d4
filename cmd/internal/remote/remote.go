package remote

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"syscall"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/internal/term"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/config"
	"github.com/openvstorage/arakoon-go/realnet/wire"
)

// Conn is a connection to the client port of one node, used for maintenance requests such as
// backup and collapse. These can take a long time, so they have no timeout and end early only if
// the context is cancelled.
type Conn struct {
	nc    net.Conn
	r     *bufio.Reader
	Label string // "node NAME", used in error messages
	// release unregisters the callback that closes the connection when the context is cancelled.
	release func() bool
	redial  func() (*Conn, error) // opens a new connection to the same node
	timeout time.Duration         // limit for a request that a node serves at once
}

// DialTimeout limits each attempt to connect to one of a node's addresses.
var DialTimeout = 5 * time.Second

// Dial tries the addresses of n in order and returns a connection to the first that responds.
// The timeout applies separately to each dial and each handshake.
func Dial(ctx context.Context, cfg *config.Config, n *config.Node, timeout time.Duration) (*Conn, error) {
	d, err := cfg.ClientDialer()
	if err != nil {
		return nil, err
	}
	var errs []error
	for _, addr := range address.Join(n.IPs, n.ClientPort) {
		limited, cancel := context.WithTimeout(ctx, min(DialTimeout, timeout))
		nc, err := d.Dial(limited, n.Name, addr)
		cancel()
		if err != nil {
			errs = append(errs, err)
			continue
		}
		r := &Conn{nc: nc, r: bufio.NewReader(nc), Label: "node " + n.Name, timeout: timeout}
		r.redial = func() (*Conn, error) { return Dial(ctx, cfg, n, timeout) }
		r.release = context.AfterFunc(ctx, func() { _ = nc.Close() }) // unblocks pending reads and writes
		if err := r.handshake(cfg, timeout); err != nil {
			r.Close()
			errs = append(errs, err)
			continue
		}
		return r, nil
	}
	return nil, fmt.Errorf("node %s: %w", n.Name, errors.Join(errs...))
}

// DialAvailable is like Dial, but its errors other than TLS failures wrap client.ErrUnavailable.
func DialAvailable(ctx context.Context, cfg *config.Config, n *config.Node, timeout time.Duration) (*Conn, error) {
	r, err := Dial(ctx, cfg, n, timeout)
	if err != nil && term.ExitCode(err) != term.ExitDenied {
		return nil, fmt.Errorf("%w: %w", client.ErrUnavailable, err)
	}
	return r, err
}

// reconnect replaces a connection that the node has closed after an error response.
func (r *Conn) reconnect() error {
	next, err := r.redial()
	if err != nil {
		return err
	}
	r.Close()
	*r = *next
	return nil
}

// handshake sends the protocol prologue and a WHO_MASTER request, to which every node responds
// immediately. It detects a node that hangs or belongs to another cluster. The check is needed
// because the maintenance request that follows has no timeout.
func (r *Conn) handshake(cfg *config.Config, timeout time.Duration) error {
	if err := r.nc.SetDeadline(time.Now().Add(timeout)); err != nil {
		return err
	}
	if _, err := r.nc.Write(wire.AppendCommand(wire.AppendPrologueWithToken(nil, cfg.ClusterID, cfg.CurrentToken()), wire.OpWhoMaster)); err != nil {
		return err
	}
	reply, err := wire.ReadReply(r.r, wire.OpWhoMaster)
	switch mistake := client.TLSMistake(reply.Err, err); {
	case mistake != nil:
		return mistake
	case errors.Is(err, os.ErrDeadlineExceeded):
		return context.DeadlineExceeded
	case err != nil:
		return errors.New("the node closed the connection without responding: check that the node is running and that cluster_id and client_port are correct")
	}
	return r.nc.SetDeadline(time.Time{})
}

// Close closes the connection.
func (r *Conn) Close() {
	r.release()
	_ = r.nc.Close() // a close error does not affect the result
}

// call sends a request and reads the first response to it.
func (r *Conn) call(ctx context.Context, op wire.Op, request []byte) (wire.Reply, error) {
	if err := r.send(ctx, request); err != nil {
		return wire.Reply{}, err
	}
	return r.receive(ctx, op)
}

func (r *Conn) send(ctx context.Context, request []byte) error {
	if _, err := r.nc.Write(request); err != nil {
		return r.connectionError(ctx, err)
	}
	return nil
}

// receive reads the next response to a request. It returns an error response as an error too.
func (r *Conn) receive(ctx context.Context, op wire.Op) (wire.Reply, error) {
	reply, err := wire.ReadReply(r.r, op)
	if err != nil {
		return reply, r.connectionError(ctx, err)
	}
	if reply.Err != nil {
		return reply, r.serverError(reply.Err)
	}
	return reply, nil
}

// connectionError wraps a read or write error with the node's name, and replaces cancellation and
// disconnection errors with clearer ones.
func (r *Conn) connectionError(ctx context.Context, err error) error {
	switch {
	case ctx.Err() != nil:
		err = ctx.Err()
	case errors.Is(err, os.ErrDeadlineExceeded):
		err = errors.New("the node has stopped responding")
	case errors.Is(err, io.EOF), errors.Is(err, io.ErrUnexpectedEOF), errors.Is(err, syscall.ECONNRESET):
		err = errors.New("the node closed the connection, because it is shutting down or because its response was read too slowly")
	}
	return fmt.Errorf("%s: %w", r.Label, err)
}

func (r *Conn) serverError(e *command.Error) error {
	if e.Code == command.CodeDenied {
		return fmt.Errorf("%s: %w: %s", r.Label, client.ErrDenied, e.Message)
	}
	return fmt.Errorf("%s: %w", r.Label, e)
}

// Do sends a request whose response carries no result.
func (r *Conn) Do(ctx context.Context, op wire.Op, request []byte) error {
	_, err := r.call(ctx, op, request)
	return err
}

// Collapse requests a collapse that keeps the newest keep log files, and calls step after each step
// that the node completes.
func (r *Conn) Collapse(ctx context.Context, keep int32, step func(done, total int)) error {
	reply, err := r.call(ctx, wire.OpCollapseTLogs, wire.AppendCollapse(nil, keep))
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
			return r.serverError(failure)
		}
		step(done+1, total)
	}
	return nil
}
