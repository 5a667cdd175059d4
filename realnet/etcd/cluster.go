package etcd

import (
	"cmp"
	"context"
	"encoding/binary"
	"hash/crc32"

	pb "go.etcd.io/etcd/api/v3/etcdserverpb"
	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc/status"

	"github.com/openvstorage/arakoon-go/kvstore/advice"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/mvcc"
)

// Version is the etcd release that this server is compatible with. Kubernetes and other clients
// use the reported version to select features.
const Version = "3.7.0"

// header returns a response header. The Raft term is set to the round of the node's promised
// ballot, which never decreases.
func (s *Server) header(revision int64) *pb.ResponseHeader {
	st := s.node.Status()
	return &pb.ResponseHeader{
		ClusterId: s.clusterID, MemberId: st.Members.ListedIDOf(s.cfg.Name),
		Revision: revision, RaftTerm: st.Promised.Round,
	}
}

// localHeader returns a response header with the local revision. It is used for responses that read
// no keys and must be sent regardless of the node's state.
func (s *Server) localHeader(ctx context.Context) *pb.ResponseHeader {
	counters, _ := s.counters(ctx) // on error, report revision 0
	return s.header(counters.Revision)
}

// Status returns the status of this node.
func (s *Server) Status(ctx context.Context, _ *pb.StatusRequest) (*pb.StatusResponse, error) {
	counters, err := s.counters(ctx)
	st := s.node.Status()
	store := s.node.StoreStats()
	response := &pb.StatusResponse{Header: s.header(counters.Revision), Version: Version, StorageVersion: Version,
		Leader:    st.Members.ListedIDOf(st.Master),
		RaftIndex: uint64(st.Commit), RaftAppliedIndex: uint64(st.Applied), RaftTerm: st.Promised.Round, IsLearner: !st.Voter,
		DbSize: max(store.Tree.FileBytes, int64(store.Bytes())), DbSizeInUse: int64(store.Bytes()), DowngradeInfo: &pb.DowngradeInfo{}}
	response.DbSizeQuota = response.DbSize + st.Capacity()
	if st.Size.Exceeded {
		alarm := &pb.AlarmMember{MemberID: response.Header.MemberId, Alarm: pb.AlarmType_NOSPACE}
		response.Errors = append(response.Errors, alarm.String())
	}
	if err != nil {
		response.Errors = append(response.Errors, status.Convert(s.clientError(pb.Maintenance_Status_FullMethodName, err)).Message())
	}
	if !s.followsMaster() {
		response.Errors = append(response.Errors, rpctypes.ErrNoLeader.Error())
	}
	if why := advice.Waiting(&st).For(s.cfg.EtcdFlags); why != "" {
		response.Errors = append(response.Errors, why)
	}
	return response, nil
}

// Alarm lists the alarms NOSPACE and CORRUPT of all members that respond to this node.
// Alarms cannot be activated by clients, and deactivating one has no effect.
func (s *Server) Alarm(ctx context.Context, r *pb.AlarmRequest) (*pb.AlarmResponse, error) {
	if r.Action == pb.AlarmRequest_ACTIVATE {
		return nil, s.unsupported(activateAlarm)
	}
	response := &pb.AlarmResponse{Header: s.localHeader(ctx)}
	members := s.node.Status().Members
	add := func(member string, alarm pb.AlarmType, active bool) {
		if active && r.Action == pb.AlarmRequest_GET && (r.Alarm == pb.AlarmType_NONE || r.Alarm == alarm) {
			response.Alarms = append(response.Alarms, &pb.AlarmMember{MemberID: members.ListedIDOf(member), Alarm: alarm})
		}
	}
	for _, a := range s.cfg.Admin.Alarms() {
		add(a.Member, pb.AlarmType_NOSPACE, a.NoSpace)
		add(a.Member, pb.AlarmType_CORRUPT, a.Corrupt)
	}
	return response, nil
}

// Defragment only checks that the caller has the admin role. No work is needed, because the store
// file shrinks automatically.
func (s *Server) Defragment(ctx context.Context, _ *pb.DefragmentRequest) (*pb.DefragmentResponse, error) {
	return &pb.DefragmentResponse{}, s.requireAdmin(ctx) // etcd sends no header either
}

// requireAdmin returns an error unless the caller has the admin role on all keys.
func (s *Server) requireAdmin(ctx context.Context) error {
	view, err := s.view(ctx, true)
	if err != nil {
		return err
	}
	defer view.Release()
	return view.Policy().Require(callerOf(ctx).user, command.Grant{Role: command.RoleAdmin})
}

// Hash returns the checksum that HashKV computes for this node's latest revision. It needs the admin
// role on all keys.
func (s *Server) Hash(ctx context.Context, _ *pb.HashRequest) (*pb.HashResponse, error) {
	if err := s.requireAdmin(ctx); err != nil {
		return nil, err
	}
	keys, err := s.HashKV(ctx, &pb.HashKVRequest{})
	return &pb.HashResponse{Header: keys.GetHeader(), Hash: keys.GetHash()}, err
}

// HashKV returns a checksum of all keys as of a revision. Unlike in etcd, the checksum does not
// cover the history.
func (s *Server) HashKV(ctx context.Context, r *pb.HashKVRequest) (*pb.HashKVResponse, error) {
	response := &pb.HashKVResponse{HashRevision: r.Revision}
	all := mvcc.Range{Span: mvcc.Span{Key: "\x00", End: mvcc.NoEnd}, Revision: r.Revision}
	err := s.eachPage(ctx, all, r.Revision <= 0, func(page mvcc.Result, _ bool) error {
		for _, e := range page.Entries {
			response.Hash = checksum(response.Hash, e)
		}
		response.Header = s.header(page.Revision)
		if r.Revision <= 0 {
			response.HashRevision = page.Revision
		}
		return nil
	})
	response.Hash = max(response.Hash, 1) // a JSON response would omit the 0 of an empty key space
	counters, countersErr := s.counters(ctx)
	response.CompactRevision = counters.Compacted
	if counters.Compacted == 0 {
		response.CompactRevision = -1
	}
	return response, cmp.Or(err, countersErr)
}

func checksum(sum uint32, e mvcc.Entry) uint32 {
	head := []byte(e.Key)
	for _, n := range []int64{e.CreateRevision, e.ModRevision, e.Version, e.Lease, int64(len(e.Value))} {
		head = binary.AppendVarint(head, n)
	}
	return crc32.Update(crc32.Update(sum, crc32.IEEETable, head), crc32.IEEETable, e.Value)
}
