package security

import (
	"context"
	"crypto/tls"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/tlssetup"
)

// What a cluster under attack has.
const (
	lease = 2 * time.Second
	cache = 16 << 20 // store_cache, bytes
	// addresses is what a node may take, in bytes: beyond it the system refuses memory.
	// Without any load it has 2.3 GiB of them.
	addresses = 4 << 30
	// longestAttack bounds all that belongs to one attack.
	longestAttack = time.Minute
)

// stage is a cluster for one attack, as one attacker sees it.
type stage struct {
	c          *localcluster.Cluster
	id         string        // of the cluster
	tls        *tls.Config   // with which the attacker connects and listens; nil: clear text
	handshakes chan struct{} // bounds how many of its handshakes are under way; nil: nothing does
	*progress
}

// progress is what all attackers of a stage share.
type progress struct {
	identities sync.Map // by name: what nodes say of themselves in a handshake
	recorded   recording

	mu   sync.Mutex
	down map[string]bool // nodes that the attack itself has stopped, until they answer again
	sent int             // connections and requests of the attack that reached a node
}

// underTLS reports whether the clusters are locked as "arakoon tls init" does it.
func underTLS() bool { return os.Getenv(localcluster.TLSEnv) != "" }

func openStage(o *harness.Lab, name string, etcd bool) (*stage, error) {
	c, err := o.Open(name, localcluster.Options{Lease: lease, Memory: addresses, Etcd: etcd,
		Settings: []localcluster.Setting{{Key: "store_cache", Value: fmt.Sprint(cache)}}})
	if err != nil {
		return nil, err
	}
	s := &stage{c: c, id: c.Config().ClusterID, progress: &progress{down: map[string]bool{}}}
	return s.holding(tlssetup.FirstUser)
}

// kill ends a node by SIGKILL: from now on nobody expects it to serve.
func (s *stage) kill(name string) error {
	s.note(name, true)
	err := s.c.Kill(name)
	s.identities.Delete(name)
	s.note(name, true) // it may have answered meanwhile
	return err
}

// killAll ends all nodes that run.
func (s *stage) killAll() error {
	var errs []error
	for _, name := range s.c.Names() {
		if s.c.PID(name) != 0 {
			errs = append(errs, s.kill(name))
		}
	}
	return errors.Join(errs...)
}

func (s *stage) note(name string, down bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.down[name] = down
}

func (s *stage) isDown(name string) bool {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.down[name]
}

// hit counts connections and requests that reached a node: an attack without any
// proves nothing.
func (s *stage) hit(n int) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sent += n
}

func (s *stage) hits() int {
	s.mu.Lock()
	defer s.mu.Unlock()
	return s.sent
}

// followers waits for a master, and returns the other nodes.
func (s *stage) followers(ctx context.Context) (followers []string, err error) {
	master, err := s.c.WaitMaster(ctx)
	return s.peersOf(master), err
}

// peersOf lists all nodes but one.
func (s *stage) peersOf(name string) []string {
	return slices.DeleteFunc(s.c.Names(), func(n string) bool { return n == name })
}

// killFollower kills a node that isn't the master.
func (s *stage) killFollower(ctx context.Context) (name string, err error) {
	followers, err := s.followers(ctx)
	if err != nil {
		return "", err
	}
	return followers[0], s.kill(followers[0])
}

// restartFollower does so, and starts it again after a while.
func (s *stage) restartFollower(ctx context.Context, after time.Duration) error {
	name, err := s.killFollower(ctx)
	if err != nil {
		return err
	}
	time.Sleep(after)
	return s.c.Start(name)
}

// keepText removes everything but texts from the folder: the logs of a red attack stay.
func keepText(dir string) {
	_ = filepath.WalkDir(dir, func(path string, d os.DirEntry, err error) error {
		if err == nil && !d.IsDir() && !strings.HasSuffix(path, ".log") && !strings.HasSuffix(path, ".out") && !strings.HasSuffix(path, ".ini") {
			_ = os.Remove(path)
		}
		return nil // only tidiness
	})
}
