package wholeserver

import (
	"bufio"
	"context"
	"crypto/sha256"
	"errors"
	"fmt"
	"net"
	"slices"
	"time"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/wire"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/host"
)

// This file has the actors that keep using a connection after its node or its credential has been replaced.

// startLoyalClient starts an actor that suspends the master, writes through its successor, and then reads on its old
// connections. Package history checks that these reads are not stale.
func (w *world) startLoyalClient() {
	c := w.newActor("loyal client").raw(app)
	c.mayFail = true
	writer := c.native(app)
	c.repeat(faultTime/3, func() {
		n := w.master()
		etcd := c.etcd(app, onNode(n))
		ctx, cancel := context.WithTimeout(w.working, 8*leasePeriod+c.upTo(leasePeriod))
		defer cancel()
		conn, err := c.send(ctx, n, nil)
		key := c.key()
		responses := bufio.NewReader(conn)
		reads := []func() error{
			func() error { return c.readOn(ctx, conn, responses, key) },
			func() error { return errorOf(etcd.Get(ctx, key)) },
		}
		if err != nil || reads[0]() != nil || reads[1]() != nil || !w.faulty.Load() {
			return
		}
		pause := 3*leasePeriod + c.upTo(leasePeriod)
		w.host.Inject(host.Suspend, pause, []string{n.Name})
		w.c.Partition(pause+c.upTo(leasePeriod), n.Name)
		if sleep(ctx, 2*leasePeriod) && writer.Set(ctx, key, []byte(c.value())) == nil {
			_ = pick(c.actor, reads...)()
		}
	})
}

// readOn reads a key on an open connection, and records the call for package history.
func (c *rawClient) readOn(ctx context.Context, conn net.Conn, responses *bufio.Reader, key string) error {
	query := command.MultiGetOption{Keys: []string{key}}
	end := c.config.Trace(ctx, client.Call{Query: query})
	time.Sleep(c.upTo(time.Microsecond))                                // for the prologue, which another goroutine writes
	_, _ = conn.Write(wire.AppendQuery(nil, wire.Consistency{}, query)) // a failure also makes the read fail
	reply, err := wire.ReadReply(responses, wire.QueryOp(query))
	if err != nil || reply.Err != nil {
		end(wire.Reply{}, client.ErrOutcomeUnknown)
		return errors.New("the read has failed")
	}
	end(reply, nil)
	return nil
}

// startTokenWatcher starts an actor that watches with a token, and replaces that token meanwhile. No change that
// follows the replacement may reach the watch.
func (w *world) startTokenWatcher() {
	a := w.newActor("token watcher")
	a.mayFail = true
	root := a.native(admin)
	a.repeat(3*leasePeriod, func() {
		ctx, cancel := context.WithTimeout(w.working, 3*leasePeriod+a.upTo(leasePeriod))
		defer cancel()
		token, err := root.Admin().NewToken(ctx, app)
		if err != nil {
			return
		}
		watcher := w.c.Client(func(cfg *client.Config) {
			cfg.Token = token
			cfg.TLS = nil
			cfg.Nodes = slices.DeleteFunc(cfg.Nodes, func(n client.Node) bool { return n.Name != plaintextNode })
		})
		defer watcher.Close()
		begin := w.host.Now()
		replaced := false
		for b, err := range watcher.Watch(ctx, dataPrefix, client.ResumeToken{}) {
			if err != nil {
				return
			}
			if at := core.Instance(b.ResumeToken.Instance); len(b.Changes) > 0 {
				a.observe(begin, local, fmt.Sprint("the token with which it received instance ", at), func(s state) bool {
					_, valid := s.Policy().UserOfToken(sha256.Sum256([]byte(token)))
					return s.Applied() >= at && valid
				})
			}
			if !replaced {
				replaced = true
				_ = root.Admin().RemoveToken(ctx, app) // the log shows whether that has succeeded
			}
		}
	})
}
