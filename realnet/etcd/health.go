package etcd

import (
	"cmp"
	"context"
	"time"

	"google.golang.org/grpc"
	"google.golang.org/grpc/codes"
	health "google.golang.org/grpc/health/grpc_health_v1"
	"google.golang.org/grpc/status"
)

// healthService begins the method names of gRPC's health service, which needs no credentials.
const healthService = "/grpc.health.v1.Health/"

// healthWatchPeriod is the time between two checks for a watcher of the health service.
const healthWatchPeriod = time.Second

// healthOf reports SERVING if this node is the master or an up-to-date follower. As in etcd, the only service
// has the empty name.
func (s *Server) healthOf(service string) *health.HealthCheckResponse {
	switch {
	case service != "":
		return &health.HealthCheckResponse{Status: health.HealthCheckResponse_SERVICE_UNKNOWN}
	case s.followsMaster():
		return &health.HealthCheckResponse{Status: health.HealthCheckResponse_SERVING}
	default:
		return &health.HealthCheckResponse{Status: health.HealthCheckResponse_NOT_SERVING}
	}
}

func (s *Server) checkHealth(_ any, _ context.Context, decode func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
	var r health.HealthCheckRequest
	err := decode(&r)
	if err == nil && r.Service != "" {
		err = status.Error(codes.NotFound, "unknown service")
	}
	return s.healthOf(r.Service), err
}

func (s *Server) listHealth(_ any, _ context.Context, decode func(any) error, _ grpc.UnaryServerInterceptor) (any, error) {
	err := decode(&health.HealthListRequest{})
	return &health.HealthListResponse{Statuses: map[string]*health.HealthCheckResponse{"": s.healthOf("")}}, err
}

// watchHealth sends the current status, and then each change.
func (s *Server) watchHealth(_ any, stream grpc.ServerStream) error {
	var r health.HealthCheckRequest
	err := stream.RecvMsg(&r)
	if r.Service != "" {
		r.Service = "unknown" // a long name must not hold request memory for as long as the stream is open
	}
	callerOf(stream.Context()).stream.TakeRequest().Release()
	for sent := health.HealthCheckResponse_UNKNOWN; err == nil; {
		if current := s.healthOf(r.Service); current.Status != sent {
			sent = current.Status
			err = stream.SendMsg(current)
		}
		err = cmp.Or(sleep(stream.Context(), healthWatchPeriod), err)
	}
	return err
}
