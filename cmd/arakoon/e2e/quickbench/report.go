package quickbench

import (
	"context"
	"fmt"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/adminclient"
	"github.com/openvstorage/arakoon-go/cmd/arakoon/internal/localcluster"
)

// The first aims, as shares of the echo's rate at the most clients.
const (
	aimReads   = 0.60
	aimUpdates = 0.25
)

// row is one line of the table.
type row struct {
	load     string
	clients  int
	node     result
	echo     result
	batch    float64 // updates per instance
	inFlight float64 // instances, on average
}

func (r row) ratio() float64 { return r.node.Rate() / r.echo.Rate() }

func printHeader() {
	fmt.Printf("%-8s %7s %10s %10s %6s %9s %9s %9s %7s %8s %8s %8s\n", "", "clients", "per s", "echo/s",
		"ratio", "p50", "p99", "echo p50", "cpu µs", "echo cpu", "batch", "inflight")
}

func (r row) print() {
	batch, inFlight := "", ""
	if r.batch > 0 {
		batch, inFlight = fmt.Sprintf("%.1f", r.batch), fmt.Sprintf("%.2f", r.inFlight)
	}
	fmt.Printf("%-8s %7d %10.0f %10.0f %6.2f %9v %9v %9v %7.1f %8.1f %8s %8s\n", r.load, r.clients, r.node.Rate(), r.echo.Rate(),
		r.ratio(), r.node.At(50), r.node.At(99), r.echo.At(50), r.node.cpu, r.echo.cpu, batch, inFlight)
}

// last prints the machine-readable line: everything, and whether the aims are met
// at the most clients.
func last(rows []row) {
	var b strings.Builder
	aims := "met"
	most := 0
	for _, r := range rows {
		most = max(most, r.clients)
	}
	for _, r := range rows {
		fmt.Fprintf(&b, " %s_%d=%.0f ratio=%.2f", r.load, r.clients, r.node.Rate(), r.ratio())
		aim := aimUpdates
		if r.load == "reads" {
			aim = aimReads
		}
		if r.clients == most && r.ratio() < aim {
			aims = "missed"
		}
	}
	fmt.Printf("quickbench aims=%s%s\n", aims, b.String())
}

// watch follows the master's status while a run lasts.
type watch struct {
	c      *localcluster.Cluster
	master string
	length time.Duration

	batch, inFlight float64
	err             error
}

// do looks at the start, now and then, and at the end.
func (w *watch) do() {
	const every = 20 * time.Millisecond
	first, err := w.c.Brief(context.Background(), w.master)
	if err != nil {
		w.err = err
		return
	}
	lastPage, sum, looks := first, 0, 0
	for end := time.Now().Add(w.length - 2*every); time.Now().Before(end); time.Sleep(every) {
		p, err := w.c.Brief(context.Background(), w.master)
		if err != nil {
			w.err = err
			return
		}
		lastPage, sum, looks = p, sum+p.InFlight, looks+1
	}
	if n := lastPage.Counters["batches"] - first.Counters["batches"]; n > 0 {
		w.batch = float64(lastPage.Counters["updates"]-first.Counters["updates"]) / float64(n)
	}
	w.inFlight = float64(sum) / float64(max(looks, 1))
}

// profile fetches a node's CPU profile of the next seconds into a file.
func profile(c *localcluster.Cluster, name string, seconds int, path string) error {
	page := fmt.Sprintf("/debug/pprof/profile?seconds=%d", seconds)
	b, err := adminclient.Ask(context.Background(), c.Config(), http.MethodGet, c.Config().Node(name), page)
	if err != nil {
		return err
	}
	return os.WriteFile(path, b, 0o644)
}

// printTop prints the functions in which a profile's time went.
func printTop(title, path string) {
	const lines = 25
	out, err := exec.Command("go", "tool", "pprof", "-top", "-nodecount", fmt.Sprint(lines), path).Output()
	if err != nil {
		fmt.Printf("%s: profile in %s (go tool pprof can't show it here: %v)\n", title, path, err)
		return
	}
	fmt.Printf("%s (%s):\n%s", title, filepath.Base(path), out)
}
