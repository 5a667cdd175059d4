//go:build e2e && linux

package monitoring

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"net/url"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"syscall"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/cmd/e2e/internal/harness"
	"github.com/openvstorage/arakoon-go/cmd/internal/localcluster"
)

// prometheus is a client of a Prometheus server's HTTP API.
type prometheus struct{ address string }

// startPrometheus validates the configuration with promtool, and runs Prometheus until the test
// ends. It returns when every node has been scraped.
func startPrometheus(ctx context.Context, t *testing.T, config, rules string) *prometheus {
	dir := harness.Dir(t)
	require.NoError(t, os.WriteFile(filepath.Join(dir, "prometheus.yml"), []byte(config), 0o644))
	require.NoError(t, os.WriteFile(filepath.Join(dir, "alerts.yml"), []byte(rules), 0o644))
	_, err := harness.Output(dir, "promtool", "check", "config", "prometheus.yml")
	require.NoError(t, err)

	ports, err := localcluster.FreePorts(1)
	require.NoError(t, err)
	p := &prometheus{address: fmt.Sprint("127.0.0.1:", ports[0])}
	log, err := os.Create(filepath.Join(dir, "prometheus.log"))
	require.NoError(t, err)
	defer log.Close()
	cmd := exec.Command("prometheus", "--config.file", "prometheus.yml", "--storage.tsdb.path", "data", "--web.listen-address", p.address)
	cmd.Dir = dir
	cmd.Stdout = log
	cmd.Stderr = log
	cmd.SysProcAttr = &syscall.SysProcAttr{Pdeathsig: syscall.SIGKILL}
	require.NoError(t, cmd.Start())
	t.Cleanup(func() {
		_ = cmd.Process.Kill()
		_ = cmd.Wait()
	})

	require.NoError(t, harness.Poll(ctx, harness.Timeout, func() error {
		up, err := p.query(ctx, "min(min_over_time(up[3s])) == 1")
		if err == nil && len(up) == 0 {
			return fmt.Errorf("not all nodes have been scraped; see %s", log.Name())
		}
		return err
	}))
	return p
}

type labels struct{ Alertname, Cluster, Node, Severity string }

type alert struct {
	State       string // "pending" or "firing"
	Labels      labels
	Annotations struct{ Summary string }
}

type sample struct {
	Metric labels
	Value  [2]any // the time, and the value as a string
}

// apiResponse has the fields that the tests use from any response of the API.
type apiResponse struct {
	Error string
	Data  struct {
		Alerts []alert
		Result []sample
	}
}

// alerts returns the pending and firing alerts of one rule for one cluster.
func (p *prometheus) alerts(ctx context.Context, rule, cluster string) ([]alert, error) {
	resp, err := p.get(ctx, "alerts")
	unrelated := func(a alert) bool { return a.Labels.Alertname != rule || a.Labels.Cluster != cluster }
	return slices.DeleteFunc(resp.Data.Alerts, unrelated), err
}

func (p *prometheus) query(ctx context.Context, expr string) ([]sample, error) {
	resp, err := p.get(ctx, "query?query="+url.QueryEscape(expr))
	return resp.Data.Result, err
}

func (p *prometheus) get(ctx context.Context, path string) (apiResponse, error) {
	ctx, cancel := context.WithTimeout(ctx, harness.Timeout)
	defer cancel()
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+p.address+"/api/v1/"+path, http.NoBody)
	if err != nil {
		return apiResponse{}, err
	}
	resp, err := http.DefaultClient.Do(req)
	if err != nil {
		return apiResponse{}, err
	}
	defer resp.Body.Close()
	var body apiResponse
	if err := json.NewDecoder(resp.Body).Decode(&body); err != nil {
		return apiResponse{}, err
	}
	if body.Error != "" {
		return apiResponse{}, errors.New(body.Error)
	}
	return body, nil
}
