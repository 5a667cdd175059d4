package tlsmatrix

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os/exec"
	"slices"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/realnet/certs/authority"
)

// patience is the commands' time-out, and how long a line of a log may take.
const patience = 10 * time.Second

// Exit codes of arakoon.
const (
	exitNotFound = 3
	exitDenied   = 7
)

// Has reports whether the name of any cell begins with a prefix.
func Has(prefix string) bool { return len(chosen(prefix)) > 0 }

func chosen(prefix string) []cell {
	return slices.DeleteFunc(allCells(), func(c cell) bool { return !strings.HasPrefix(c.name(), prefix) })
}

// Run tries and prints the cells whose names begin with a prefix. It returns the figures for the last line,
// and an error that names the red cells.
func Run(ctx context.Context, l *harness.Lab, prefix string) (figures string, err error) {
	cells := chosen(prefix)
	var red []error
	for _, c := range cells {
		o, err := try(ctx, l, c)
		fmt.Printf("%-8s %s\n    caller: %s\n    node:   %s\n", verdict(c, err), c.name(), cmp.Or(o.caller, "-"), cmp.Or(o.node, "-"))
		if err != nil {
			red = append(red, fmt.Errorf(`%s: %w; again: make tls TLSLAB="--only %[1]s"`, c.name(), err))
		}
	}
	return fmt.Sprintf("cells=%d red=%d", len(cells), len(red)), errors.Join(red...)
}

func verdict(c cell, err error) string {
	switch {
	case err != nil:
		return "RED"
	case c.served:
		return "served"
	default:
		return "refused"
	}
}

// outcome is what both sides have said.
type outcome struct{ caller, node string }

// try runs one cell; an error says why it is red.
func try(ctx context.Context, l *harness.Lab, c cell) (o outcome, err error) {
	s, err := prepare(l, c)
	if err != nil {
		return o, err
	}
	defer func() { err = errors.Join(err, s.c.Close()) }()
	call := s.command
	if c.port == messagingPort {
		call = s.secondNode
	}
	if err := s.c.Start(called); err != nil {
		return o, err
	}
	var callerErr error
	o.caller, callerErr = call(ctx)
	o.node, err = s.nodeSentence(ctx)
	return o, errors.Join(callerErr, err)
}

// await waits for a line of a node that has all of the words.
func (s *setup) await(ctx context.Context, node string, words ...string) (string, error) {
	for end := time.Now().Add(patience); ctx.Err() == nil && time.Now().Before(end); time.Sleep(10 * time.Millisecond) {
		if line := find(s.said(node), words...); line != "" {
			return line, nil
		}
	}
	return "", fmt.Errorf("%s doesn't say %q", node, words)
}

// ready waits until the called node serves. Where the caller's name is to matter, the cluster gets a user.
func (s *setup) ready(ctx context.Context) error {
	if _, err := s.await(ctx, called, "this node is master"); err != nil || s.caller != wrongName {
		return err
	}
	const owner = "owner" // the certificate of the usual first user is the one with the flaw
	ca, err := s.c.Authority()
	if err == nil {
		err = ca.IssueUntil(authority.Subject{Name: owner}, ca.End())
	}
	if err != nil {
		return err
	}
	add := exec.CommandContext(ctx, s.binary, "user", "add", owner, "--config", s.c.ConfigPath(), "--tls-cert", ca.CertPath(owner))
	if out, err := add.CombinedOutput(); err != nil {
		return fmt.Errorf("arakoon user add: %w: %s", err, out)
	}
	return nil
}

// command calls the client port or the admin port, and returns what arakoon prints.
func (s *setup) command(ctx context.Context) (string, error) {
	if err := s.ready(ctx); err != nil {
		return "", err
	}
	args, code := []string{"get", "absent"}, exitNotFound
	if s.port == adminPort {
		args, code = []string{"node", "health", called, "--level", "local"}, 0
	}
	if !s.served {
		code = exitDenied
	}
	cmd := exec.CommandContext(ctx, s.binary, append(args, "--config", s.callerFile, "--timeout", patience.String())...)
	start := time.Now()
	out, err := cmd.CombinedOutput()
	said := strings.Join(strings.Fields(string(out)), " ")
	switch took := time.Since(start); {
	case cmd.ProcessState.ExitCode() != code:
		return said, fmt.Errorf("the command should end with exit code %d: %v", code, err)
	case took > patience/2:
		return said, fmt.Errorf("the command took %v of its %v", took, patience)
	case !has(said, s.callerSays):
		return said, fmt.Errorf("the command doesn't say %q", s.callerSays)
	}
	return said, nil
}

// connected is what a node logs once a peer has let it in.
const connected = "connected to a peer"

// secondNode calls the messaging port, and returns what the calling node says.
func (s *setup) secondNode(ctx context.Context) (string, error) {
	if _, err := s.await(ctx, called, "node started"); err != nil {
		return "", err
	}
	s.c.UseConfig(calling, s.callerFile)
	if err := s.c.Start(calling); err != nil {
		return "", err
	}
	if s.served {
		return s.await(ctx, calling, connected)
	}
	if s.caller == noCertificate {
		return s.await(ctx, calling, s.callerSays)
	}
	// The called node dials too; what the caller's own port says to that is not meant.
	said, err := s.await(ctx, calling, "can't connect to a peer", s.callerSays)
	if err == nil && find(slices.Concat(s.said(called), s.said(calling)), connected) != "" {
		err = errors.New("the nodes are connected all the same")
	}
	return said, err
}

// nodeSentence returns what the called node logs of the caller.
func (s *setup) nodeSentence(ctx context.Context) (string, error) {
	if s.nodeSays != "" {
		port := s.port + " port"
		if strings.HasPrefix(s.nodeSays, "refused a peer") { // only one port has peers
			port = ""
		}
		return s.await(ctx, called, s.nodeSays, port)
	}
	if line := cmp.Or(find(s.said(called), "refused a"), find(s.said(called), "is ignored")); line != "" {
		return line, errors.New("the node has no reason to complain")
	}
	return "", nil
}
