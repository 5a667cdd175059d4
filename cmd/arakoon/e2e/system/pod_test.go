//go:build e2e && linux

package system

import (
	"crypto/tls"
	"fmt"
	"net/http"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/e2e/internal/harness"
)

// pod does the work of the kubelet for one pod of the StatefulSet.
type pod struct {
	*kubernetes
	container
	machine int
	name    string
	root    string // the root file system, which has the binary and the volumes but no shell
	address string
	process *exec.Cmd
}

func (k *kubernetes) newPod(i int) *pod {
	p := &pod{
		kubernetes: k,
		container:  k.spec.Containers[0],
		machine:    i,
		name:       fmt.Sprint(k.statefulSet.Metadata.Name, "-", i),
		root:       harness.Dir(k.t),
	}
	mustExec(p.t, "install", "-D", p.binary, filepath.Join(p.root, "arakoon"))
	mustExec(p.t, "install", "-d", "-m", "755", p.root, filepath.Join(p.root, "proc"))
	writeFile(p.t, filepath.Join(p.root, "etc/resolv.conf"), readFile(p.t, p.resolvConf))
	p.updateVolumes()
	return p
}

// updateVolumes creates or refreshes the directory of each volume. Its owner is root, and its
// group is fsGroup.
func (p *pod) updateVolumes() {
	for _, mount := range p.Mounts {
		dir := filepath.Join(p.root, mount.Path)
		i := slices.IndexFunc(p.spec.Volumes, func(v volume) bool { return v.Name == mount.Name })
		switch {
		case i < 0: // A persistent volume claim starts as an empty file system.
			mustExec(p.t, "install", "-d", "-m", "2775", dir, filepath.Join(dir, "lost+found"))
		case p.spec.Volumes[i].Secret.Name != "":
			secret := p.spec.Volumes[i].Secret
			p.mustRun("install -D -m %o -t %s secrets/%s/*", secret.Mode, dir, secret.Name)
		default:
			for file, text := range p.object("ConfigMap/" + p.spec.Volumes[i].ConfigMap.Name).Data {
				writeFile(p.t, filepath.Join(dir, file), text)
			}
		}
		mustExec(p.t, "chgrp", "-R", fmt.Sprint(p.spec.Security.FSGroup), dir)
	}
}

// domainName returns the name that the headless Service gives the pod.
func (p *pod) domainName() string {
	return fmt.Sprintf("%s.%s.%s.svc.cluster.local", p.name, p.statefulSet.Spec.ServiceName, p.statefulSet.Metadata.Namespace)
}

// arakoon returns a command that runs the binary in the pod, with the environment of the image
// and of the container.
func (p *pod) arakoon(args ...string) *exec.Cmd {
	env := "STATE_DIRECTORY=/var/lib/arakoon"
	for _, e := range p.Env {
		env += " " + e.Name + "=" + e.Value
	}
	security := p.spec.Security
	chroot := fmt.Sprintf(`"$(command -v chroot)" --userspec %d:%d --groups %d %s`, security.User, security.Group, security.FSGroup, p.root)
	script := fmt.Sprintf("hostname %s; mount -t proc proc %s/proc; exec env -i %s %s /arakoon %s",
		p.name, p.root, env, chroot, strings.Join(args, " "))
	return p.command(p.machine, "unshare", "--uts", "sh", "-ec", script)
}

// start starts the pod with an address and waits for its startup probe. It does not update DNS.
func (p *pod) start(address string) {
	p.address = address
	p.setAddress(p.machine, address)
	p.plug(p.machine)
	writeFile(p.t, filepath.Join(p.root, "etc/hosts"), fmt.Sprintf("127.0.0.1 localhost\n%s %s %s\n", address, p.domainName(), p.name))
	p.process = p.arakoon(p.Args...)
	startProcess(p.t, p.process)
	p.waitFor(p.Startup)
}

// publish makes the pod's name resolve to its current address.
func (p *pod) publish() { p.resolver.set(p.domainName(), p.address) }

// terminate stops the pod as its deletion would.
func (p *pod) terminate() {
	process := p.process.Process
	require.NoError(p.t, process.Signal(syscall.SIGTERM))
	kill := time.AfterFunc(time.Duration(p.spec.GraceSeconds)*time.Second, func() { _ = process.Kill() })
	defer kill.Stop()
	require.NoError(p.t, p.process.Wait(), "%s did not stop cleanly within its grace period", p.name)
	p.unplug(p.machine)
}

// crash stops the pod as the failure of its machine would, without closing any connection.
func (p *pod) crash() {
	p.unplug(p.machine)
	require.NoError(p.t, p.process.Process.Kill())
	_ = p.process.Wait()
}

func (p *pod) waitFor(probe probe) {
	p.t.Helper()
	waitFor(p.t, harness.Timeout, func() error { return p.check(probe) })
}

// check runs a probe once. Like the kubelet, it connects to the pod's address, presents no
// certificate, and does not verify the pod's.
func (p *pod) check(probe probe) error {
	web := http.Client{
		Timeout: time.Duration(probe.TimeoutSeconds) * time.Second,
		Transport: &http.Transport{
			DialContext:       p.dialer(operatorMachine),
			DisableKeepAlives: true,
			TLSClientConfig:   &tls.Config{InsecureSkipVerify: true},
		},
	}
	resp, err := web.Get(fmt.Sprintf("%s://%s:%d%s", probe.Get.Scheme, p.address, p.port(probe.Get.Port), probe.Get.Path))
	if err != nil {
		return err
	}
	defer resp.Body.Close()
	if resp.StatusCode >= http.StatusBadRequest {
		return fmt.Errorf("%s of %s returned %s", probe.Get.Path, p.name, resp.Status)
	}
	return nil
}

func (p *pod) port(name string) int {
	for _, port := range p.Ports {
		if port.Name == name {
			return port.Number
		}
	}
	p.t.Fatalf("a probe uses the port %q, which the container does not have", name)
	return 0
}
