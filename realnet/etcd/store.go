package etcd

import (
	"cmp"
	"context"
	"errors"
	"math"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/kvstore"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/h2"
	"github.com/openvstorage/arakoon-go/realnet/etcd/internal/transport"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/tlslistener"
)

// spaceOf returns the MVCC store of a view, or errFeatureOff if it is not enabled.
func spaceOf(view *kvstore.View) (mvcc.Reader, error) {
	if space := view.MVCC(); space != nil {
		return space, nil
	}
	return nil, errFeatureOff
}

// counters returns the MVCC counters of this node's latest view.
func (s *Server) counters(ctx context.Context) (mvcc.Counters, error) {
	view, err := s.localView(ctx)
	if err != nil {
		return mvcc.Counters{}, err
	}
	defer view.Release()
	space, err := spaceOf(view)
	if err != nil {
		return mvcc.Counters{}, err
	}
	return mvcc.ReadCounters(space)
}

// maxResultBytes is the size of the largest result whose response fits in a gRPC message.
const maxResultBytes = math.MaxInt32 - 1<<20

// query executes a read-only request.
func (s *Server) query(ctx context.Context, q mvcc.Request, serializable bool) (mvcc.Result, error) {
	result, err := s.queryUpTo(ctx, q, serializable, maxResultBytes)
	if result.Refusal == mvcc.ErrResultTooLarge {
		s.warnings.Warn("refused a response that exceeds gRPC's limit of 2 GiB", "client", callerOf(ctx).account.Client(), "next", "request less data at a time")
	}
	return result, err
}

// queryUpTo authorizes and executes a read-only request whose result may be up to maxBytes long.
func (s *Server) queryUpTo(ctx context.Context, q mvcc.Request, serializable bool, maxBytes int) (result mvcc.Result, err error) {
	if err := mvcc.Check(q); err != nil {
		return mvcc.Result{}, err
	}
	callerOf(ctx).noteKeys(q)
	err = s.read(ctx, serializable, func(view *kvstore.View, m meter) error {
		if err := view.CheckMVCC(callerOf(ctx).user, q); err != nil {
			return err
		}
		m.Meter.Hold(resultOverhead(q))
		result = mvcc.QueryMetered(view.AdmittedMVCC(m.Expect), q, maxBytes, m)
		return result.Err()
	})
	return result, err
}

// read charges a read to the caller, and leaves the claim for its result in caller.response. If
// attempt has to wait for memory or for its turn, it is repeated on a new view. That view needs no
// new read index, because it is at least as recent as the first.
func (s *Server) read(ctx context.Context, serializable bool, attempt func(*kvstore.View, meter) error) (err error) {
	c := callerOf(ctx)
	c.releaseResponse()
	claim, refused := c.account.Read(ctx, transport.FreeBytes, func(m *guard.Meter) {
		m.Working = &c.usage.Working
		var view *kvstore.View
		view, err = s.view(ctx, serializable)
		if err != nil {
			return
		}
		defer view.Release()
		serializable = true
		err = attempt(view, meter{m})
	})
	if refused != nil {
		return transport.AdmissionError(refused)
	}
	if err != nil {
		claim.Release()
		return err
	}
	c.response = claim
	return nil
}

// meter implements mvcc.Meter.
type meter struct{ *guard.Meter }

// Hold implements mvcc.Meter.
func (m meter) Hold(keyBytes, valueBytes int) bool {
	return m.Meter.Hold(entryMemory(keyBytes, valueBytes))
}

// Drop implements mvcc.Meter.
func (m meter) Drop(keyBytes, valueBytes int) { m.Meter.Hold(-entryMemory(keyBytes, valueBytes)) }

// entryBytes is the memory that one entry of a result needs apart from its key and value, at the
// time when it exists both as a message and as an mvcc.Entry or an encoding.
const entryBytes = 256

// entryMemory returns the most memory that an entry needs on its way from the store to gRPC.
func entryMemory(keyBytes, valueBytes int) int64 {
	memory := entryBytes + 2*keyBytes + valueBytes
	if valueBytes < h2.MinSharedBytes {
		memory += valueBytes
	}
	return int64(memory)
}

// resultMemory is like entryMemory for a whole result.
func resultMemory(r mvcc.Result) (memory int64) {
	for _, e := range r.Entries {
		memory += entryMemory(len(e.Key), len(e.Value))
	}
	for _, nested := range r.Results {
		memory += transport.StepBytes + resultMemory(nested)
	}
	return memory
}

// resultOverhead returns the memory that the result of a request needs apart from its entries.
func resultOverhead(request mvcc.Request) int64 {
	txn, ok := request.(mvcc.Txn)
	if !ok {
		return 0
	}
	branch := func(operations []mvcc.Request) (memory int64) {
		for _, operation := range operations {
			memory += transport.StepBytes + resultOverhead(operation)
		}
		return memory
	}
	return max(branch(txn.Then), branch(txn.Else))
}

// authorize checks the caller's permissions before a request is proposed, so that unauthorized
// clients cannot fill the disks with log entries. It first checks the local view, which may be
// stale, and confirms a denial with a linearizable read. It returns the value for command.UpdateAs.Password.
func (s *Server) authorize(ctx context.Context, request mvcc.Request) (command.Fingerprints, error) {
	if callerOf(ctx).session == nil && s.node.Policy().Open() && !s.node.PolicyPending() {
		return "", nil
	}
	// A node that is catching up may not know the protocol version yet, and would then omit the certificate
	// from the update.
	current := s.node.PolicyPending()
	password, err := s.authorizeInView(ctx, request, !current)
	if err != nil && !current {
		return s.authorizeInView(ctx, request, false)
	}
	return password, err
}

func (s *Server) authorizeInView(ctx context.Context, request mvcc.Request, serializable bool) (password command.Fingerprints, err error) {
	c := callerOf(ctx)
	// A lagging follower accepts a token whose revocation the master has already acknowledged. The view must
	// therefore be current, unless the update names the password, which is then checked in log order.
	namesPassword := c.session != nil && s.node.Status().Protocol.Version >= command.PasswordSince
	view, err := s.view(ctx, serializable && (c.session == nil || namesPassword))
	if err != nil {
		return "", err
	}
	defer view.Release()

	if namesPassword {
		password = view.Policy().PasswordHash(c.user).Fingerprint()
	}
	return password, cmp.Or(tlslistener.Describe(c.conn.Conn).CheckRevoked(), view.CheckMVCC(c.user, request))
}

// update executes a request on behalf of the caller and waits for its result. The caller's name is
// part of the update, and every node checks its permissions again when it applies the update.
func (s *Server) update(ctx context.Context, request mvcc.Request) (mvcc.Result, error) {
	if err := mvcc.Check(request); err != nil {
		return mvcc.Result{}, err
	}
	callerOf(ctx).noteKeys(request)
	if err := s.awaitKeySpace(ctx); err != nil {
		return mvcc.Result{}, err
	}
	password, err := s.authorize(ctx, request)
	if err != nil {
		return mvcc.Result{}, err
	}
	estimate, err := s.estimate(ctx, request)
	if err != nil {
		return mvcc.Result{}, err
	}
	update := s.sign(ctx, command.MVCCUpdate{Request: mvcc.Encode(request)}, password)
	encoded := command.Encode(update)
	applied, err := s.propose(ctx, replica.Request{Update: encoded, Demand: kvstore.MVCCDemandOf(estimate, len(encoded)),
		NeedsVersion: max(mvcc.NeedsVersion(request), command.NeedsVersion(update))})
	if err != nil {
		return mvcc.Result{}, err
	}
	result := applied.(mvcc.Result)
	if err := callerOf(ctx).settleResult(resultMemory(result)); err != nil {
		return mvcc.Result{}, err
	}
	return result, result.Err()
}

// sign wraps an update with the caller's name and credential. password is the result of authorize.
func (s *Server) sign(ctx context.Context, u command.Update, password command.Fingerprints) command.Update {
	c := callerOf(ctx)
	if c.session != nil {
		return command.UpdateAs{User: c.user, Update: u, Password: password}
	}
	return command.Sign(u, c.user, tlslistener.Describe(c.conn.Conn).Certificate, s.node.Status().Protocol.Version)
}

// propose submits an update at the caller's expense, and waits until this node has applied it. It returns a
// command.Result that reports a failure as an error.
func (s *Server) propose(ctx context.Context, proposal replica.Request) (result any, err error) {
	c := callerOf(ctx)
	proposal.Err = s.node.Validate(proposal.Update)
	proposal.Demand.Client = c.account.Client()
	proposal.Demand.Conn = c.account.ID()
	costly := proposal.Demand.Work > admission.CostlyWork
	var forwarded *replica.Forwarded // accessed only on the event loop
	a, err := s.callReplica(ctx, func(r *replica.Replica, _ core.Time, tag any) {
		if deadline, some := ctx.Deadline(); some {
			proposal.Demand.Remaining = max(time.Until(deadline), 1)
			proposal.Demand.Waited = time.Since(c.began)
		}
		proposal.Tag = tag
		forwarded = r.Forward(proposal)
	})
	if errors.Is(err, context.Canceled) || errors.Is(err, context.DeadlineExceeded) {
		// If the event loop is too busy for this call, the update still times out by itself.
		_ = s.node.CallReplica(func(r *replica.Replica, _ core.Time, _ any) { r.Cancel(forwarded) }, nil)
		if costly {
			a.Working = time.Since(c.began) // the update is probably what its client was waiting for
		}
	}
	c.usage.Working += a.Working
	if err != nil {
		s.failedUpdates.Add(1)
		return nil, err
	}
	_, err = kvstore.MVCCResultOf(a.Result)
	// A denied update had no effect, so the client may repeat it after a new login. The result comes from this
	// node's store, whose policy therefore includes every change of the password that precedes the update.
	if err != nil && errors.Is(statusOf(err), rpctypes.ErrGRPCPermissionDenied) && !c.session.validIn(s.node.Policy()) {
		return nil, rpctypes.ErrGRPCInvalidAuthToken
	}
	return a.Result, err
}

// estimate predicts the cost of an update from the local state. It also waits for the memory that the result
// is expected to need, and leaves the claim in caller.response. A client that does not read its responses
// therefore waits before its next update is executed.
func (s *Server) estimate(ctx context.Context, request mvcc.Request) (mvcc.Estimate, error) {
	worst := mvcc.WorstCase(request)
	overhead := resultOverhead(request)
	if worst.Work == 0 {
		return worst, callerOf(ctx).reserveResult(ctx, overhead)
	}
	estimate := worst
	err := s.read(ctx, true, func(view *kvstore.View, m meter) error {
		space := view.AdmittedMVCC(m.Expect)
		if space == nil {
			return errFeatureOff
		}
		m.Meter.Hold(overhead)
		estimate = mvcc.EstimateIn(space, request, admission.CostlyWork, m)
		return nil
	})
	// A node that cannot serve reads can still forward updates.
	unreadable := errors.Is(err, errStarting) || errors.Is(err, errNoState) || errors.Is(err, replica.ErrNoView)
	if unreadable || err == nil && estimate == worst {
		return worst, callerOf(ctx).reserveResult(ctx, overhead+worst.ResultBytes)
	}
	return estimate, err
}

// reserveResult replaces c.response with a claim for the given memory.
func (c *caller) reserveResult(ctx context.Context, memory int64) error {
	c.releaseResponse()
	if memory <= transport.FreeBytes {
		return nil
	}
	c.response = c.account.NewClaim(admission.Responses)
	return transport.AdmissionError(c.response.Acquire(ctx, memory))
}

// settleResult adjusts c.response to the memory that the result of an update really needs.
func (c *caller) settleResult(memory int64) error {
	if memory <= transport.FreeBytes {
		c.releaseResponse()
		return nil
	}
	if c.response == nil {
		c.response = c.account.NewClaim(admission.Responses)
	}
	if !c.response.Overdraw(memory) {
		return kvstore.ErrResultDropped
	}
	return nil
}
