package etcd

import (
	"bytes"
	"cmp"
	"context"
	"crypto/sha256"
	"errors"
	"math"
	"net"
	"sync"
	"time"

	"go.etcd.io/etcd/api/v3/v3rpc/rpctypes"
	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	"google.golang.org/grpc/credentials/insecure"
	"google.golang.org/grpc/status"
	"google.golang.org/protobuf/proto"
	"google.golang.org/protobuf/types/known/wrapperspb"

	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// link is this node's one stream to another, on which it passes calls on. A message on a stream costs a
// fraction of a call of its own. A link that has broken is never used again.
type link struct {
	server *Server
	node   string
	ctx    context.Context // ends when the link breaks
	end    func()
	outbox chan *wrapperspb.BytesValue // without a buffer, so that a call knows whether it has left

	mu      sync.Mutex
	lastID  uint64
	waiting map[uint64]chan relayed
}

// linkTo returns the link to a node, and makes one if there is none that works.
func (s *Server) linkTo(node string) *link {
	s.linksMu.Lock()
	defer s.linksMu.Unlock()
	l := s.links[node]
	if l == nil || l.ctx.Err() != nil {
		l = &link{server: s, node: node, outbox: make(chan *wrapperspb.BytesValue), waiting: map[uint64]chan relayed{}}
		l.ctx, l.end = context.WithCancel(s.ctx)
		s.links[node] = l
		s.wg.Go(l.run)
	}
	return l
}

// exchange sends a request and waits for its answer. It returns replica.ErrNotMaster only if nothing was done.
func (l *link) exchange(ctx context.Context, method string, request, answer proto.Message) error {
	id, answers := l.expect()
	defer l.forget(id)
	message, err := relayed{id: id, method: method, text: callerOf(ctx).user}.encode(request)
	if err != nil {
		return err
	}
	select {
	case l.outbox <- message:
	case <-l.ctx.Done():
		return replica.ErrNotMaster
	case <-ctx.Done():
		return replica.ErrNotMaster
	}
	select {
	case a := <-answers:
		return l.outcome(a, answer)
	case <-l.ctx.Done():
	case <-ctx.Done():
	}
	if len(answers) > 0 {
		return l.outcome(<-answers, answer)
	}
	return errOutcomeUnknown
}

// outcome decodes an answer, or returns the error that it is.
func (l *link) outcome(a relayed, answer proto.Message) error {
	if a.code != codes.OK {
		err := status.Error(a.code, a.text)
		if errors.Is(err, rpctypes.ErrGRPCNotLeader) {
			return replica.ErrNotMaster
		}
		return err
	}
	return proto.Unmarshal(a.body, answer)
}

// expect returns a new number, and where its answer will be put.
func (l *link) expect() (uint64, chan relayed) {
	answers := make(chan relayed, 1)
	l.mu.Lock()
	defer l.mu.Unlock()
	l.lastID++
	l.waiting[l.lastID] = answers
	return l.lastID, answers
}

// forget returns where an answer is expected, once; nil if nobody waits for it.
func (l *link) forget(id uint64) chan relayed {
	l.mu.Lock()
	defer l.mu.Unlock()
	answers := l.waiting[id]
	delete(l.waiting, id)
	return answers
}

// run connects, and carries messages until the link breaks.
func (l *link) run() {
	defer l.end()
	client, err := grpc.NewClient("passthrough:///master", grpc.WithContextDialer(l.dial), grpc.WithNoProxy(), grpc.WithDisableRetry(),
		grpc.WithTransportCredentials(insecure.NewCredentials()), // dial has done the TLS
		grpc.WithStaticStreamWindowSize(linkWindowBytes), grpc.WithStaticConnWindowSize(linkWindowBytes))
	if err == nil {
		defer client.Close()
		err = l.carry(client)
	}
	if l.server.ctx.Err() == nil {
		l.server.warnings.Warn("calls of etcd's clients can't be passed on to another node", "node", l.node, "reason", err)
	}
}

// linkWindowBytes is how many bytes of answers may be on their way.
const linkWindowBytes = 4 << 20

func (l *link) carry(client *grpc.ClientConn) error {
	slow := time.AfterFunc(l.server.cfg.LeasePeriod, l.end) // the calls that wait look for the master again
	stream, err := client.NewStream(l.ctx, &relayService.Streams[0], relayMethod, grpc.MaxCallRecvMsgSize(math.MaxInt32))
	if err == nil {
		err = l.server.checkGreeting(stream)
	}
	slow.Stop()
	if err != nil {
		return err
	}
	l.server.wg.Go(func() { l.send(stream) })
	for {
		a, err := receiveRelayed(stream)
		if err != nil {
			return err
		}
		l.server.noteAnswered(a.instance)
		if answers := l.forget(a.id); answers != nil {
			answers <- a
		}
	}
}

// greeting is the first message to a node that has opened a link: a hash of the cluster's incarnation.
func (s *Server) greeting() []byte {
	sum := sha256.Sum256([]byte(s.cfg.ClusterID + " " + s.node.Status().Cluster.String()))
	return sum[:]
}

var errOtherCluster = errors.New("a node of another cluster answers at its etcd_port. Next: correct that option in this node's file")

// checkGreeting keeps calls from a node that refuses the stream, and from another cluster, which would execute
// them. An earlier build's greeting is empty.
func (s *Server) checkGreeting(stream grpc.ClientStream) error {
	var greeting wrapperspb.BytesValue
	err := stream.RecvMsg(&greeting)
	if err == nil && len(greeting.Value) > 0 && !bytes.Equal(greeting.Value, s.greeting()) {
		return errOtherCluster
	}
	return err
}

func (l *link) send(stream grpc.ClientStream) {
	for {
		select {
		case message := <-l.outbox:
			if stream.SendMsg(message) != nil {
				return // the receiver learns why
			}
		case <-l.ctx.Done():
			return
		}
	}
}

var errNoPort = errors.New("this node's file gives it no etcd_port. Next: add one there and on that node, and restart both")

// dial connects to the first address of the node that answers.
func (l *link) dial(ctx context.Context, _ string) (nc net.Conn, err error) {
	cfg, addresses := &l.server.cfg, l.server.member(l.node).Front
	for _, address := range addresses {
		try, cancel := context.WithTimeout(ctx, cfg.LeasePeriod/time.Duration(len(addresses)))
		nc, err = cfg.Dialer.Dial(try, l.node, address)
		cancel()
		if err == nil {
			guard.SetUserTimeout(nc, 2*cfg.LeasePeriod)
			return nc, nil
		}
	}
	return nil, cmp.Or(err, errNoPort)
}

// noteAnswered raises Server.answered.
func (s *Server) noteAnswered(instance uint64) {
	for old := s.answered.Load(); old < instance && !s.answered.CompareAndSwap(old, instance); {
		old = s.answered.Load()
	}
}
