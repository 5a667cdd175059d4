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

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/guard"
)

// forwarder forwards requests to another node over a single gRPC stream, which is much cheaper than
// making one gRPC call per request. A forwarder is not reused after its stream fails.
type forwarder struct {
	server *Server
	node   string
	ctx    context.Context // cancelled when the stream fails
	end    func()
	// outbox passes requests to the goroutine that sends them. It is unbuffered, so that a caller
	// can determine whether its request may have been sent.
	outbox chan *wrapperspb.BytesValue

	mu      sync.Mutex
	lastID  uint64
	waiting map[uint64]chan forwardMessage
}

// forwarderTo returns the forwarder for node. It creates a new one if none exists or the previous
// one has failed.
func (s *Server) forwarderTo(node string) *forwarder {
	s.forwardersMu.Lock()
	defer s.forwardersMu.Unlock()
	f := s.forwarders[node]
	if f == nil || f.ctx.Err() != nil {
		f = &forwarder{server: s, node: node, outbox: make(chan *wrapperspb.BytesValue), waiting: map[uint64]chan forwardMessage{}}
		f.ctx, f.end = context.WithCancel(s.ctx)
		s.forwarders[node] = f
		s.wg.Go(f.run)
	}
	return f
}

// exchange sends a request and waits for the response. It returns the instance that the master had
// applied when it responded. The error is replica.ErrNotMaster only if the request was certainly
// not executed, and errOutcomeUnknown if the request was sent but no response arrived.
func (f *forwarder) exchange(ctx context.Context, method string, request, response proto.Message) (core.Instance, error) {
	id, responses := f.register()
	defer f.unregister(id)
	message, err := forwardMessage{id: id, method: method, text: callerOf(ctx).user}.encode(request)
	if err != nil {
		return 0, err
	}
	select {
	case f.outbox <- message:
	case <-f.ctx.Done():
		return 0, replica.ErrNotMaster
	case <-ctx.Done():
		return 0, replica.ErrNotMaster
	}
	select {
	case a := <-responses:
		return core.Instance(a.instance), f.decodeResponse(a, response)
	case <-f.ctx.Done():
	case <-ctx.Done():
	}
	if len(responses) > 0 {
		a := <-responses
		return core.Instance(a.instance), f.decodeResponse(a, response)
	}
	return 0, errOutcomeUnknown
}

// decodeResponse unmarshals the body of a into response, or returns the error that a contains.
func (f *forwarder) decodeResponse(a forwardMessage, response proto.Message) error {
	if a.code != codes.OK {
		err := status.Error(a.code, a.text)
		if errors.Is(err, rpctypes.ErrGRPCNotLeader) {
			return replica.ErrNotMaster
		}
		return err
	}
	return proto.Unmarshal(a.body, response)
}

// register allocates a request ID and returns it with the channel that will receive the response.
func (f *forwarder) register() (uint64, chan forwardMessage) {
	responses := make(chan forwardMessage, 1)
	f.mu.Lock()
	defer f.mu.Unlock()
	f.lastID++
	f.waiting[f.lastID] = responses
	return f.lastID, responses
}

// unregister removes and returns the response channel for a request ID. It returns nil if the ID is
// no longer registered.
func (f *forwarder) unregister(id uint64) chan forwardMessage {
	f.mu.Lock()
	defer f.mu.Unlock()
	responses := f.waiting[id]
	delete(f.waiting, id)
	return responses
}

// run connects to the remote node and exchanges messages until the stream fails.
func (f *forwarder) run() {
	defer f.end()
	client, err := grpc.NewClient("passthrough:///master", grpc.WithContextDialer(f.dial), grpc.WithNoProxy(), grpc.WithDisableRetry(),
		grpc.WithTransportCredentials(insecure.NewCredentials()), // the dialer handles TLS
		grpc.WithStaticStreamWindowSize(forwardWindowBytes), grpc.WithStaticConnWindowSize(forwardWindowBytes))
	if err == nil {
		defer client.Close()
		err = f.runStream(client)
	}
	if f.server.ctx.Err() == nil {
		f.server.warnings.Warn("cannot forward etcd requests to another node", "node", f.node, "reason", err)
	}
}

// forwardWindowBytes is the HTTP/2 flow control window for responses to forwarded requests.
const forwardWindowBytes = 4 << 20

func (f *forwarder) runStream(client *grpc.ClientConn) error {
	// Give up if the stream is not established within a lease period, so that waiting calls look up
	// the master again.
	slow := time.AfterFunc(f.server.cfg.LeasePeriod, f.end)
	stream, err := client.NewStream(f.ctx, &forwardService.Streams[0], forwardMethod, grpc.MaxCallRecvMsgSize(math.MaxInt32))
	if err == nil {
		err = f.server.checkGreeting(stream)
	}
	slow.Stop()
	if err != nil {
		return err
	}
	f.server.wg.Go(func() { f.send(stream) })
	for {
		a, err := receiveForwardMessage(stream)
		if err != nil {
			return err
		}
		if responses := f.unregister(a.id); responses != nil {
			responses <- a
		}
	}
}

// greeting returns the first message that the server sends on a forwarding stream. It is a hash
// that identifies the cluster, computed from the configured cluster ID and the random ID generated
// at bootstrap.
func (s *Server) greeting() []byte {
	sum := sha256.Sum256([]byte(s.cfg.ClusterID + " " + s.node.Status().Cluster.String()))
	return sum[:]
}

var errOtherCluster = errors.New("the etcd_port configured for the remote node belongs to another cluster. Next: correct that option in this node's configuration file")

// checkGreeting receives and verifies the first message of a forwarding stream, before any request
// is sent. This confirms that the remote node accepts the stream and belongs to the same cluster. A
// node of another cluster would otherwise execute the requests. An empty greeting is accepted,
// because older versions send one.
func (s *Server) checkGreeting(stream grpc.ClientStream) error {
	var greeting wrapperspb.BytesValue
	err := stream.RecvMsg(&greeting)
	if err == nil && len(greeting.Value) > 0 && !bytes.Equal(greeting.Value, s.greeting()) {
		return errOtherCluster
	}
	return err
}

func (f *forwarder) send(stream grpc.ClientStream) {
	for {
		select {
		case message := <-f.outbox:
			if stream.SendMsg(message) != nil {
				return // the receive loop reports the error
			}
		case <-f.ctx.Done():
			return
		}
	}
}

var errNoPort = errors.New("no etcd_port is configured for the remote node. Next: add the option to the configuration files of both nodes, and restart them")

// dial tries the etcd addresses of the remote node in order and returns the first connection that
// succeeds.
func (f *forwarder) dial(ctx context.Context, _ string) (nc net.Conn, err error) {
	cfg := &f.server.cfg
	addresses := f.server.member(f.node).Etcd
	for _, address := range addresses {
		try, cancel := context.WithTimeout(ctx, cfg.LeasePeriod/time.Duration(len(addresses)))
		nc, err = cfg.Dialer.Dial(try, f.node, address)
		cancel()
		if err == nil {
			guard.SetUserTimeout(nc, 2*cfg.DiskTimeout)
			return nc, nil
		}
	}
	return nil, cmp.Or(err, errNoPort)
}
