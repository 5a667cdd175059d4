package cli

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"sync"
	"time"

	"github.com/spf13/cobra"

	"github.com/openvstorage/arakoon-go/sim/internal/cluster"
	"github.com/openvstorage/arakoon-go/sim/internal/whatif"
)

func portFlag(cmd *cobra.Command, port *uint16) {
	cmd.Flags().Uint16Var(port, "port", 0, "port on which to serve (0 selects a free port)")
}

// checkServeFlags rejects the flags of the show command that would have no effect.
func checkServeFlags(cmd *cobra.Command, serve bool) error {
	if !serve && cmd.Flags().Changed("port") {
		return usagef("--port requires --serve")
	}
	for _, flag := range []string{"html", "node", "what", "from", "to", "output"} {
		if serve && cmd.Flags().Changed(flag) {
			return usagef("--%s cannot be combined with --serve", flag)
		}
	}
	return nil
}

// serveRun serves the editable page of a run until the process is interrupted.
func serveRun(cmd *cobra.Command, src *source, port uint16) error {
	rec, err := src.recording(cmd)
	if err != nil {
		return err
	}
	if injectableBugs() == nil {
		rec.Inject = "" // source.load has printed a warning
	}
	simulator := &whatif.Simulator{
		Original: &rec,
		Name:     src.name(cmd, &cluster.Result{Options: rec.Options}),
		Commit:   commit(),
		Command:  program + " run",
		Inject:   injectBugs,
		Run:      func(w *cluster.World) cluster.Result { return runOne(cmd, w, false) },
	}
	if on, _ := cmd.Flags().GetBool("go-on"); on {
		simulator.Command += " --go-on"
	}
	handler, err := editorHandler(simulator)
	if err != nil {
		return err
	}
	return serveOnLoopback(cmd, port, handler, false)
}

func editorHandler(simulator *whatif.Simulator) (http.Handler, error) {
	index, err := simulator.Page()
	if err != nil {
		return nil, err
	}
	var running sync.Mutex
	mux := http.NewServeMux()
	mux.HandleFunc("GET /{$}", func(w http.ResponseWriter, _ *http.Request) {
		_, _ = w.Write(index) // fails only if the browser has left
	})
	mux.HandleFunc("POST /run", func(w http.ResponseWriter, r *http.Request) {
		// The extra byte lets the simulator detect a request that is too large.
		request, err := io.ReadAll(io.LimitReader(r.Body, whatif.MaxRequestBytes+1))
		if err != nil {
			http.Error(w, err.Error(), http.StatusBadRequest)
			return
		}
		// The lock also covers the write, so that unread responses cannot accumulate in memory.
		running.Lock()
		defer running.Unlock()
		if r.Context().Err() != nil {
			return
		}
		response := simulator.Handle(request)
		_ = http.NewResponseController(w).SetWriteDeadline(time.Now().Add(transferTimeout))
		w.Header().Set("Content-Type", "application/json")
		_, _ = w.Write(response)
	})
	return mux, nil
}

// transferTimeout limits the time to read a request, and the time to write a run.
const transferTimeout = time.Minute

// serveOnLoopback prints the address of a new server, and returns only if the server fails.
func serveOnLoopback(cmd *cobra.Command, port uint16, handler http.Handler, open bool) error {
	listener, err := net.Listen("tcp", fmt.Sprintf("127.0.0.1:%d", port))
	if err != nil {
		return fmt.Errorf("%w\n  next: select another --port, or omit that flag", err)
	}
	address := fmt.Sprintf("http://%s/", listener.Addr())
	fmt.Fprintf(cmd.OutOrStdout(), "serving %s (press Ctrl-C to stop)\n", address)
	if open {
		go openBrowser(cmd.ErrOrStderr(), address)
	}
	server := http.Server{Handler: ownPageOnly(handler), ReadTimeout: transferTimeout}
	return server.Serve(listener)
}

// ownPageOnly refuses the requests that other web sites make through the developer's browser. Such a
// request has a foreign origin or, if the site has resolved its own name to loopback, a foreign host
// name. The port is not checked, because an SSH tunnel may change it.
func ownPageOnly(next http.Handler) http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		host := (&url.URL{Host: r.Host}).Hostname()
		origin := r.Header.Get("Origin")
		if (host != "127.0.0.1" && host != "localhost") || (origin != "" && origin != "http://"+r.Host) {
			http.Error(w, "Foreign host name or origin. Open the address that arakoon-sim printed.", http.StatusForbidden)
			return
		}
		w.Header().Set("X-Frame-Options", "DENY")
		w.Header().Set("Cache-Control", "no-cache")
		next.ServeHTTP(w, r)
	})
}
