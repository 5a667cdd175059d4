//go:build outside && names

package system

import (
	"context"
	"crypto/tls"
	"fmt"
	"net"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/stretchr/testify/require"
)

// pod does for one pod of the StatefulSet what the kubelet does.
type pod struct {
	*kubernetes
	container
	machine int
	name    string
	root    string // its file system: the binary, the volumes, and no shell
	address string
	process *exec.Cmd
}

func (k *kubernetes) newPod(i int) *pod {
	p := &pod{kubernetes: k, container: k.spec.Containers[0], machine: i, name: fmt.Sprint(k.set.Metadata.Name, "-", i), root: k.TempDir()}
	sh(p.T, "install", "-D", binary, filepath.Join(p.root, "arakoon"))
	sh(p.T, "install", "-d", "-m", "755", p.root, filepath.Join(p.root, "proc"))
	p.write(filepath.Join(p.root, "etc/resolv.conf"), read(p.resolvConf), 0o644)
	p.mountVolumes()
	return p
}

// mountVolumes brings all volumes up to date.
func (p *pod) mountVolumes() {
	for _, m := range p.Mounts {
		p.mount(m.Name, filepath.Join(p.root, m.Path))
	}
}

// mount fills a volume's directory. Root owns it, and fsGroup is its group.
func (p *pod) mount(name, dir string) {
	i := slices.IndexFunc(p.spec.Volumes, func(v volume) bool { return v.Name == name })
	switch {
	case i < 0: // a claim: a new file system
		sh(p.T, "install", "-d", "-m", "2775", dir, filepath.Join(dir, "lost+found"))
	case p.spec.Volumes[i].Secret.Name != "":
		secret := p.spec.Volumes[i].Secret
		p.do("install -D -m %o -t %s secrets/%s/*", secret.Mode, dir, secret.Name)
	default:
		for file, text := range p.object("ConfigMap/" + p.spec.Volumes[i].ConfigMap.Name).Data {
			p.write(filepath.Join(dir, file), text, 0o644)
		}
	}
	sh(p.T, "chgrp", "-R", fmt.Sprint(p.spec.Security.FSGroup), dir)
}

// domainName is what the headless Service calls the pod.
func (p *pod) domainName() string {
	return fmt.Sprintf("%s.%s.%s.svc.cluster.local", p.name, p.set.Spec.ServiceName, p.set.Metadata.Namespace)
}

// command runs the binary in the pod, with the image's environment and the container's.
func (p *pod) command(args ...string) *exec.Cmd {
	env := "STATE_DIRECTORY=/var/lib/arakoon"
	for _, e := range p.Env {
		env += " " + e.Name + "=" + e.Value
	}
	s := p.spec.Security
	script := fmt.Sprintf(`hostname %s; mount -t proc proc %s/proc; exec env -i %s "$(command -v chroot)" --userspec %d:%d --groups %d %[2]s /arakoon %[7]s`,
		p.name, p.root, env, s.User, s.Group, s.FSGroup, strings.Join(args, " "))
	return p.machines.on(p.machine, "unshare", "--uts", "sh", "-ec", script)
}

// start starts the pod at an address, and waits for its startup probe. Its name isn't published yet.
func (p *pod) start(address string) {
	p.address = address
	p.readdress(p.machine, address)
	p.machines.plug(p.machine)
	p.write(filepath.Join(p.root, "etc/hosts"), fmt.Sprintf("127.0.0.1 localhost\n%s %s %s\n", address, p.domainName(), p.name), 0o644)
	p.process = p.command(p.Args...)
	startBeside(p.T, p.process)
	p.eventually(patience, p.name+" passes its startup probe", func() string { return p.ask(p.Startup) })
}

func (p *pod) publish() { p.resolver.set(p.domainName(), p.address) }

func (p *pod) awaitReady() {
	p.eventually(patience, p.name+" is ready", func() string { return p.ask(p.Readiness) })
}

// terminate ends the pod as a deletion does.
func (p *pod) terminate() {
	require.NoError(p, p.process.Process.Signal(syscall.SIGTERM))
	kill := time.AfterFunc(time.Duration(p.spec.GraceSeconds)*time.Second, func() { _ = p.process.Process.Kill() })
	defer kill.Stop()
	require.NoError(p, p.process.Wait(), "%s doesn't stop cleanly within its grace period", p.name)
	p.machines.unplug(p.machine)
}

// crash ends the pod as the loss of its machine does: no connection is closed.
func (p *pod) crash() {
	p.machines.unplug(p.machine)
	require.NoError(p, p.process.Process.Kill())
	_ = p.process.Wait() // it was killed
}

// ask returns why a probe fails; "" if it passes. The kubelet dials the pod's address, shows no
// certificate and checks none.
func (p *pod) ask(probe probe) string {
	web := http.Client{Timeout: time.Duration(probe.TimeoutSeconds) * time.Second,
		Transport: &http.Transport{DialContext: p.dial, DisableKeepAlives: true, TLSClientConfig: &tls.Config{InsecureSkipVerify: true}}}
	answer, err := web.Get(fmt.Sprintf("%s://%s:%d%s", probe.Get.Scheme, p.address, p.port(probe.Get.Port), probe.Get.Path))
	if err != nil {
		return err.Error()
	}
	_ = answer.Body.Close() // the status says it all
	if answer.StatusCode >= http.StatusBadRequest {
		return answer.Status
	}
	return ""
}

func (p *pod) dial(ctx context.Context, network, address string) (conn net.Conn, err error) {
	err = p.machines.inside(office, func() (err error) {
		conn, err = new(net.Dialer).DialContext(ctx, network, address)
		return err
	})
	return conn, err
}

func (p *pod) port(name string) int {
	for _, port := range p.Ports {
		if port.Name == name {
			return port.Number
		}
	}
	p.Fatalf("a probe asks the port %q, which the container doesn't have", name)
	return 0
}
