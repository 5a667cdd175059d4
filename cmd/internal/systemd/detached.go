package systemd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
)

// StartDetached starts a node in a session of its own, for a machine that has no unit for it. Like
// systemd, it waits for the node's notification that it is ready. If the node exits instead, the
// error contains its output. The node runs as user, unless that is nil.
func StartDetached(ctx context.Context, node *exec.Cmd, user *syscall.Credential) error {
	dir, err := os.MkdirTemp("", "arakoon-start-")
	if err != nil {
		return err
	}
	defer func() { _ = os.RemoveAll(dir) }() // a leftover directory is harmless
	address := &net.UnixAddr{Net: "unixgram", Name: filepath.Join(dir, "notify")}
	notifications, err := net.ListenUnixgram(address.Net, address)
	if err != nil {
		return err
	}
	defer func() { _ = notifications.Close() }()
	output, err := os.Create(filepath.Join(dir, "output"))
	if err != nil {
		return err
	}
	defer func() { _ = output.Close() }()
	if user != nil {
		// The directory stays ours, because its owner could replace the socket with a link.
		if err := errors.Join(os.Chown(address.Name, int(user.Uid), -1), os.Chmod(address.Name, 0o600),
			output.Chmod(0o600), os.Chmod(dir, 0o711)); err != nil {
			return err
		}
	}
	node.Env = append(node.Environ(), "NOTIFY_SOCKET="+address.Name)
	node.Stderr = output
	node.SysProcAttr = &syscall.SysProcAttr{Setsid: true, Credential: user}
	if err := node.Start(); err != nil {
		return err
	}
	exited := make(chan error, 1)
	go func() { exited <- node.Wait() }()
	ready := make(chan error, 1)
	go func() {
		_, err := notifications.Read(make([]byte, 1)) // the first notification is READY=1
		ready <- err
	}()
	select {
	case err := <-ready:
		return err
	case err := <-exited:
		text, _ := io.ReadAll(io.NewSectionReader(output, 0, maxOutput)) // the exit status is reported anyway
		return fmt.Errorf("the node stopped (%v): %s", err, strings.TrimSpace(string(text)))
	case <-ctx.Done():
		return fmt.Errorf("the node (pid %d) is still starting: %w", node.Process.Pid, ctx.Err())
	}
}

// maxOutput is the number of bytes of a failed node's output that StartDetached reports.
const maxOutput = 4 << 10
