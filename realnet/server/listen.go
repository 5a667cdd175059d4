package server

import (
	"fmt"
	"net"
	"strings"

	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/internal/sys"
	"github.com/openvstorage/arakoon-go/realnet/server/internal/epoll"
)

// listeners holds the open listeners for each of a node's ports.
type listeners struct {
	client, peer, admin, etcd, metrics []net.Listener
}

// listen opens the node's ports, using the listeners from the Config where they are provided.
func (s *Server) listen() (*listeners, error) {
	n := &s.cfg.Nodes[s.cfg.self()]
	ls := &listeners{}
	for _, port := range []struct {
		what   string
		given  net.Listener
		chosen []string // overrides addrs
		addrs  []string
		to     *[]net.Listener
	}{
		{"client", s.cfg.ClientListener, n.Listen.Client, n.ListenAddresses(n.ClientPort), &ls.client},
		{"messaging", s.cfg.PeerListener, n.Listen.Messaging, n.ListenAddresses(n.MessagingPort), &ls.peer},
		{"admin", s.cfg.AdminListener, n.Listen.Admin, n.AdminListenAddresses(), &ls.admin},
		{"etcd", s.cfg.EtcdListener, n.Listen.Etcd, n.EtcdListenAddresses(), &ls.etcd},
		{"metrics", nil, n.Listen.Metrics, nil, &ls.metrics},
	} {
		if s.cfg.CatchUpOnly && port.to != &ls.peer || s.cfg.sharesClientPort() && port.to == &ls.client ||
			s.cfg.sharesAdminPort() && port.to == &ls.admin {
			continue
		}
		if port.given != nil {
			*port.to = []net.Listener{port.given}
			continue
		}
		if len(port.chosen) > 0 {
			port.addrs = port.chosen
		}
		for _, addr := range port.addrs {
			l, err := s.listenOn(addr, port.what)
			if err != nil {
				ls.close()
				return nil, fmt.Errorf("%s port of node %s: %w", port.what, n.Name, err)
			}
			*port.to = append(*port.to, l)
		}
	}
	for i, l := range ls.client {
		ls.client[i] = epoll.Listen(l)
	}
	return ls, nil
}

func (s *Server) listenOn(addr, what string) (net.Listener, error) {
	if listen := s.cfg.Environment.Listen; listen != nil {
		return listen(addr)
	}
	if path, isSocket := strings.CutPrefix(addr, address.SocketPrefix); isSocket {
		return sys.ListenOnSocket(path)
	}
	return sys.ListenOn(addr, what, s.cfg.Log, sys.PortWait)
}

// pace gives the connections of all ports a guard.Pacer.
func (ls *listeners) pace(gate *guard.Gate) {
	for _, group := range [][]net.Listener{ls.client, ls.peer, ls.admin, ls.etcd, ls.metrics} {
		for i, l := range group {
			group[i] = gate.Listen(l)
		}
	}
}

func (ls *listeners) close() {
	for _, group := range [][]net.Listener{ls.client, ls.peer, ls.admin, ls.etcd, ls.metrics} {
		for _, l := range group {
			_ = l.Close()
		}
	}
}

func addrsOf(ls []net.Listener) []net.Addr {
	var a []net.Addr
	for _, l := range ls {
		a = append(a, l.Addr())
	}
	return a
}
