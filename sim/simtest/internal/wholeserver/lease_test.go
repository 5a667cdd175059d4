package wholeserver

import (
	"context"
	"fmt"
	"slices"
	"time"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	clientv3 "go.etcd.io/etcd/client/v3"

	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/history"
	"github.com/openvstorage/arakoon-go/sim/simtest/internal/host"
)

// leaseHolder is an actor that holds one lease at a time.
type leaseHolder struct {
	*actor
	user  string
	cli   *clientv3.Client
	lease int64 // 0 while it has none
}

func (w *world) startLeases() {
	for i, user := range []string{app, app, guest} {
		h := w.newLeaseHolder(fmt.Sprint("lease holder ", i), user)
		h.repeat(leasePeriod/2, func() { _ = h.call(h.step) })
	}
}

func (w *world) newLeaseHolder(name, user string) *leaseHolder {
	h := &leaseHolder{actor: w.newActor(name), user: user}
	h.cli = h.etcd(user)
	return h
}

func (h *leaseHolder) service() pb.LeaseClient { return pb.NewLeaseClient(h.cli.ActiveConnection()) }

// grant requests a lease with the given ID, or lets the cluster choose one if id is 0.
func (h *leaseHolder) grant(ctx context.Context, id int64) error {
	granted, err := h.service().LeaseGrant(ctx, &pb.LeaseGrantRequest{ID: id, TTL: pick[int64](h.actor, 1, 2, 2, 4, 7)})
	if err == nil {
		h.lease = granted.ID
		if h.user == app {
			h.w.lease.Store(h.lease)
		}
	}
	return err
}

func (h *leaseHolder) revoke(ctx context.Context) error {
	_, err := h.service().LeaseRevoke(ctx, &pb.LeaseRevokeRequest{ID: h.lease})
	return err
}

func (h *leaseHolder) step(ctx context.Context) (err error) {
	if h.lease == 0 {
		return h.grant(ctx, pick(h.actor, 0, 0, h.Int64(), -h.Int64()))
	}
	switch h.IntN(20) {
	case 0, 1:
		h.lease = 0 // the lease must expire
	case 2:
		err = h.revoke(ctx)
		h.lease = pick(h.actor, 0, h.lease)
	case 3:
		err = h.grant(ctx, h.lease)
	case 4, 5, 6:
		_, err = h.cli.Put(ctx, h.key(), h.value(), clientv3.WithLease(clientv3.LeaseID(h.lease)))
	case 7, 8, 9:
		request := &pb.LeaseTimeToLiveRequest{ID: pick(h.actor, h.lease, h.w.lease.Load()), Keys: h.IntN(2) == 0}
		_, err = h.service().LeaseTimeToLive(ctx, request)
	case 10:
		_, err = h.cli.Leases(ctx)
	default:
		err = h.keepAlive(ctx)
	}
	return err
}

// keepAlive renews the lease. It sometimes also sends keep-alives for the latest lease of the user app, and
// for a lease that does not exist, before it reads the responses.
func (h *leaseHolder) keepAlive(ctx context.Context) error {
	stream, err := h.service().LeaseKeepAlive(ctx)
	if err != nil {
		return err
	}
	ids := pick(h.actor, []int64{h.lease}, []int64{h.lease}, []int64{h.Int64(), h.lease, h.w.lease.Load()})
	for _, id := range ids {
		_ = stream.Send(&pb.LeaseKeepAliveRequest{ID: id}) // Recv reports the failure
	}
	for range ids {
		renewed, err := stream.Recv()
		if err != nil {
			return err
		}
		if renewed.ID == h.lease && renewed.TTL == 0 {
			h.lease = 0
		}
	}
	return nil
}

// remainingLeases describes the leases that exist.
func (w *world) remainingLeases() (text string) {
	w.host.Locked(func(r *host.Record) {
		for _, l := range stateAfter(r.Log, r.Log.Last()).query(mvcc.ListLeases{}).Leases {
			text += fmt.Sprintf("%x ", l.ID)
		}
	})
	return text
}

// checkLeaseResponse verifies the response number i of x, and returns false if it does not belong to the
// Lease service.
func (v *verifier) checkLeaseResponse(x *exchange, i int) bool {
	m := x.received[i]
	switch r := m.Message.(type) {
	case *pb.LeaseGrantResponse:
		request := x.sent[0].Message.(*pb.LeaseGrantRequest)
		v.require(x, m, "another lease was requested",
			r.TTL == max(request.TTL, mvcc.MinTTL) && (request.ID == 0 || r.ID == request.ID))
		v.checkPromise(x, m, r.ID, x.begin+seconds(r.TTL))
	case *pb.LeaseKeepAliveResponse:
		answers := i < len(x.sent) && x.sent[i].Message.(*pb.LeaseKeepAliveRequest).ID == r.ID
		v.require(x, m, "that is not the next lease that it has asked for", answers)
		v.explain(x, m, linearizable, func(s state) bool {
			// The guest may write no keys, so it must not keep the lease of another user alive.
			_, denial := s.LeaseQuery(x.user, r.ID, true)
			l := s.lease(r.ID)
			return l.TTL == r.TTL && s.revision() >= r.Header.Revision && (l.ID == 0 || denial == nil && l.Owner == x.user)
		})
		// A keep-alive waits only for the entries that concern its lease, so its header may trail a put that has returned.
		// etcd takes that header from the local store too. The response must still be true at that revision.
		v.explain(x, m, local, func(s state) bool { return s.lease(r.ID).TTL == r.TTL && s.revision() == r.Header.Revision })
		if answers && r.TTL > 0 {
			v.checkPromise(x, m, r.ID, x.sent[i].at+seconds(r.TTL))
		}
	case *pb.LeaseTimeToLiveResponse:
		v.checkTimeToLive(x, m, x.sent[0].Message.(*pb.LeaseTimeToLiveRequest), r)
	case *pb.LeaseLeasesResponse:
		v.explain(x, m, linearizable, func(s state) bool {
			sameID := func(l mvcc.Lease, listed *pb.LeaseStatus) bool { return l.ID == listed.ID }
			want := s.query(mvcc.ListLeases{})
			return s.Policy().HasRole(x.user) && want.Revision == r.Header.Revision &&
				slices.EqualFunc(want.Leases, r.Leases, sameID)
		})
	default:
		return false
	}
	return true
}

func (v *verifier) checkTimeToLive(x *exchange, m message, request *pb.LeaseTimeToLiveRequest,
	r *pb.LeaseTimeToLiveResponse) {
	v.require(x, m, "that is impossible",
		r.ID == request.ID && r.TTL <= r.GrantedTTL && (r.TTL < 0) == (r.GrantedTTL == 0))
	v.explain(x, m, linearizable, func(s state) bool { return s.lease(r.ID).TTL == r.GrantedTTL })
	if r.TTL < 0 {
		return
	}
	// The keys come from a later read.
	v.explain(x, m, linearizable, func(s state) bool {
		query := mvcc.GetLease{ID: r.ID, Keys: request.Keys}
		sameKey := func(e mvcc.Entry, key []byte) bool { return e.Key == string(key) }
		return slices.EqualFunc(s.query(query).Entries, r.Keys, sameKey) &&
			(!request.Keys || s.CheckMVCC(x.user, query) == nil)
	})
	if v.isCalm(x) {
		v.checkPromise(x, m, r.ID, x.begin+seconds(r.TTL))
	}
}

// checkPromise requires that a lease does not expire between the response m and the given time.
func (v *verifier) checkPromise(x *exchange, m message, id, until int64) {
	// If the ID has been granted again, the promise is about the last grant before the response.
	var expiredAt int64
	for _, s := range v.Log.Steps() {
		if _, isGrant := s.Etcd.(mvcc.Grant); isGrant && s.At <= m.at && hasLease(s, id) {
			expiredAt = 0
		} else if _, isExpiry := s.Etcd.(mvcc.Expire); isExpiry && s.At < until && hasLease(s, id) {
			expiredAt = s.At
		} else if _, isRevoke := s.Etcd.(mvcc.Revoke); isRevoke && s.At > x.begin && hasLease(s, id) {
			break
		}
	}
	v.require(x, m, "the lease expired early, at "+history.FormatTime(expiredAt), expiredAt == 0)
}

func hasLease(s *history.Step, id int64) bool {
	return !s.Refused && slices.ContainsFunc(s.EtcdResult.Leases, func(l mvcc.Lease) bool { return l.ID == id })
}

// checkExpiries requires that a lease expires on time once the faults have stopped.
func (v *verifier) checkExpiries() {
	used := map[int64]int64{} // time of the last grant or keep-alive of each lease
	for _, x := range v.exchanges {
		for _, m := range x.sent {
			// The keep-alives of the guest for other leases than its own must have no effect.
			r, ok := m.Message.(*pb.LeaseKeepAliveRequest)
			if ok && (x.user != guest || v.stateAt(m.at).lease(r.ID).Owner == guest) {
				used[r.ID] = max(used[r.ID], m.at)
			}
		}
	}
	for _, s := range v.Log.Steps() {
		_, isGrant := s.Etcd.(mvcc.Grant)
		_, isExpiry := s.Etcd.(mvcc.Expire)
		for _, l := range s.EtcdResult.Leases {
			since := max(used[l.ID], v.calmSince.Load())
			if isGrant {
				used[l.ID] = max(used[l.ID], s.At)
			} else if late := time.Duration(s.At - since - seconds(l.TTL)); isExpiry && late > notificationTime {
				v.errorf("late expiry: lease %x expired at %s, which is %v after its TTL", l.ID,
					history.FormatTime(s.At), late)
			}
		}
	}
}
