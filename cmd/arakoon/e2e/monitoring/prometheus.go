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

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
)

// prometheus is a server on loopback.
type prometheus struct {
	address string
	stop    func()
}

// startPrometheus lets promtool check the files, and returns when every target has been scraped.
func startPrometheus(ctx context.Context, dir, config, rules string) (*prometheus, error) {
	path := filepath.Join(dir, "prometheus.yml")
	ports, err := localcluster.FreePorts(1)
	err = errors.Join(err, os.WriteFile(path, []byte(config), 0o644), os.WriteFile(filepath.Join(dir, "alerts.yml"), []byte(rules), 0o644))
	if err := errors.Join(err, command(ctx, "promtool", "check", "config", path)); err != nil {
		return nil, err
	}
	p := &prometheus{address: fmt.Sprint("127.0.0.1:", ports[0])}
	if err := p.launch(dir, path); err != nil {
		return nil, err
	}
	return p, until(ctx, func() error {
		if up, err := p.query(ctx, "min(min_over_time(up[3s])) == 1"); len(up) == 0 {
			return errors.Join(errors.New("not all nodes are scraped; see prometheus.log"), err)
		}
		return nil
	})
}

// launch starts the server below a shell that ends it when its standard input closes: so it ends
// with this program, however that ends.
func (p *prometheus) launch(dir, config string) error {
	cmd := exec.Command("sh", "-c", `trap : INT; prometheus "$@" >prometheus.log 2>&1 & read -r _; kill $!; wait`, "sh",
		"--config.file", filepath.Base(config), "--storage.tsdb.path", "prometheus", "--web.listen-address", p.address)
	cmd.Dir = dir
	input, err := cmd.StdinPipe()
	if err != nil {
		return err
	}
	p.stop = func() { _, _ = input.Close(), cmd.Wait() } // its exit code tells nothing about the rules
	return cmd.Start()
}

// labels are those of an alert that matter here.
type labels struct{ Alertname, Cluster, Node, Severity string }

type alert struct {
	State       string // pending or firing
	Labels      labels
	Annotations struct{ Summary string }
}

type sample struct {
	Metric labels
	Value  [2]any // time and value
}

// answer has the fields of all answers of the HTTP API that are used.
type answer struct {
	Error string
	Data  struct {
		Alerts []alert
		Result []sample
	}
}

func (p *prometheus) alerts(ctx context.Context) ([]alert, error) {
	a, err := p.get(ctx, "alerts")
	return a.Data.Alerts, err
}

func (p *prometheus) query(ctx context.Context, expr string) ([]sample, error) {
	a, err := p.get(ctx, "query?query="+url.QueryEscape(expr))
	return a.Data.Result, err
}

func (p *prometheus) get(ctx context.Context, path string) (a answer, err error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, "http://"+p.address+"/api/v1/"+path, http.NoBody)
	if err != nil {
		return a, err
	}
	resp, err := (&http.Client{Timeout: patience}).Do(req)
	if err != nil {
		return a, err
	}
	err = errors.Join(json.NewDecoder(resp.Body).Decode(&a), resp.Body.Close())
	if a.Error != "" {
		err = errors.New(a.Error)
	}
	return a, err
}
