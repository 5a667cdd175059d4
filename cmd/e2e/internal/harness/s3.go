package harness

import (
	"context"
	"crypto/rand"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
	"github.com/openvstorage/arakoon-go/kvstore/archive"
	"github.com/openvstorage/arakoon-go/realnet/bucket"
)

// S3Bucket is the name of the bucket that [StartS3] creates.
const S3Bucket = "backups"

// S3 is a SeaweedFS server that listens on loopback and requires credentials.
type S3 struct {
	Address   string // HOST:PORT of the S3 API, which uses plain HTTP
	AccessKey string
	SecretKey string
	process   *Process
}

// InstallS3 installs SeaweedFS with [Conda], and returns the path of its program.
func InstallS3(t testing.TB) string { return filepath.Join(Conda(t, "seaweedfs==4.18"), "weed") }

// StartS3 runs SeaweedFS until the test ends, and returns when it can store objects. The flags are
// passed to the server.
//
// It puts the credentials in the environment of the test, from which nodes and commands inherit
// them. The test therefore cannot be parallel.
func StartS3(t testing.TB, flags ...string) *S3 {
	t.Helper()
	weed := InstallS3(t)
	dir := Dir(t)
	components := []string{"master", "volume", "filer", "s3"}
	ports, err := localcluster.FreePorts(2 * len(components))
	require.NoError(t, err)
	filerPort := ports[2]
	s := &S3{Address: fmt.Sprint("127.0.0.1:", ports[3]), AccessKey: "arakoon", SecretKey: rand.Text()}
	t.Setenv("AWS_ACCESS_KEY_ID", s.AccessKey)
	t.Setenv("AWS_SECRET_ACCESS_KEY", s.SecretKey)
	identities := fmt.Sprintf(`{"identities": [{"name": "arakoon", "actions": ["Admin"], "credentials": [{"accessKey": %q, "secretKey": %q}]}]}`, s.AccessKey, s.SecretKey)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "s3.json"), []byte(identities), 0o600))

	args := []string{"server", "-dir=" + dir, "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-master.peers=none",
		"-master.volumeSizeLimitMB=1024", "-volume.max=32", "-volume.minFreeSpace=0", "-filer.localSocket=filer.sock",
		"-s3", "-s3.config=s3.json", "-s3.localSocket=s3.sock", "-s3.port.iceberg=0"}
	for i, component := range components {
		args = append(args, fmt.Sprintf("-%s.port=%d", component, ports[i]))
		args = append(args, fmt.Sprintf("-%s.port.grpc=%d", component, ports[len(components)+i]))
	}
	cmd := exec.Command(weed, append(args, flags...)...)
	cmd.Dir = dir
	cmd.Env = append(os.Environ(), "TMPDIR="+dir)
	s.process = StartProcess(t, cmd, filepath.Join(dir, "weed.log"))

	err = s.process.Poll(t.Context(), Timeout, func() error { return makeFilerDirectory(filerPort, "buckets/"+S3Bucket) })
	require.NoError(t, err)
	b := OpenBucket(t, s.Destination("ready"))
	err = s.process.Poll(t.Context(), Timeout, func() error { return archive.Put(b, rand.Text(), []byte("ready")) })
	require.NoError(t, err)
	return s
}

// makeFilerDirectory creates a directory in SeaweedFS, which serves those in /buckets as buckets.
func makeFilerDirectory(port int, name string) error {
	response, err := http.Post(fmt.Sprintf("http://127.0.0.1:%d/%s/", port, name), "", strings.NewReader(""))
	if err != nil {
		return err
	}
	_ = response.Body.Close()
	if response.StatusCode != http.StatusCreated {
		return fmt.Errorf("cannot create %s: %s", name, response.Status)
	}
	return nil
}

// Destination returns the value of backup_destination for a prefix in the server's bucket.
func (s *S3) Destination(prefix string) string {
	return fmt.Sprintf("s3://%s/%s?endpoint=http://%s", S3Bucket, prefix, s.Address)
}

// Pause stops the server's process, so that requests get no response until Resume is called.
func (s *S3) Pause() error {
	if err := s.process.Signal(syscall.SIGSTOP); err != nil {
		return err
	}
	return Poll(context.Background(), Timeout, func() error { return checkStopped(s.process.PID()) })
}

// Resume ends a pause.
func (s *S3) Resume() error { return s.process.Signal(syscall.SIGCONT) }

// OpenBucket opens a directory or an s3:// URL until the test ends.
func OpenBucket(t testing.TB, destination string) archive.Bucket {
	t.Helper()
	b, err := bucket.Open(destination)
	require.NoError(t, err)
	t.Cleanup(b.Close)
	return b
}
