package cli

import (
	"crypto/tls"
	"crypto/x509"
	"flag"
	"io"
	"log"
	"net/http"
	"os"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

// scrapeOthers prints the metrics of the second and the third node, because only a node that has
// received requests counts them.
const scrapeOthers = `for n in 1 2; do
	until curl -sf --cacert /etc/arakoon-tls/ca.crt -H "Authorization: Bearer $(cat token)" https://192.168.1.1$n:4020/metrics; do sleep 1; done
done`

// requireShippedMetrics requires that the nodes export every metric that the alert rules and the
// dashboard use, and no label that Prometheus would rename.
func requireShippedMetrics(t *testing.T, page string) {
	for _, file := range []string{"alerts.yml", "dashboard.json"} {
		text, err := os.ReadFile("../../../docs/deploy/" + file)
		require.NoError(t, err)
		names := regexp.MustCompile(`\b(arakoon|process|go)_[a-z_]+`).FindAllString(string(text), -1)
		require.NotEmpty(t, names, file)
		for _, name := range names {
			if strings.HasPrefix(name, "arakoon_backup_") {
				continue // These need a destination, so package server checks them in requireShippedBackupMetrics.
			}
			if name == "arakoon_data_bytes" || name == "arakoon_max_data_bytes" {
				continue // These need a size limit, so TestSizeLimit_RefusesOnlyUpdatesThatAddData in package etcd checks them.
			}
			found := strings.Contains(page, "\n"+name+" ") || strings.Contains(page, "\n"+name+"{")
			require.True(t, found, "%s names %s, which no node reports", file, name)
		}
	}
	require.Empty(t, regexp.MustCompile(`.*[{,](job|instance|cluster|node)=.*`).FindString(page), "that label is the target's")
}

// curlStandIn implements the subset of curl that the transcripts use.
func curlStandIn() {
	f := flag.NewFlagSet("curl", flag.ExitOnError)
	f.Bool("sf", false, "")
	ca, header := f.String("cacert", "", ""), f.String("H", "", "")
	_ = f.Parse(os.Args[1:]) // it exits
	roots := x509.NewCertPool()
	if *ca != "" {
		roots.AppendCertsFromPEM(orExit(os.ReadFile(*ca)))
	}
	req := orExit(http.NewRequest(http.MethodGet, f.Arg(0), http.NoBody))
	if name, value, found := strings.Cut(*header, ": "); found {
		req.Header.Set(name, value)
	}
	resp := orExit((&http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}).RoundTrip(req))
	if resp.StatusCode != http.StatusOK {
		os.Exit(22)
	}
	orExit(io.Copy(os.Stdout, resp.Body))
}

func orExit[T any](v T, err error) T {
	if err != nil {
		log.Fatal(err)
	}
	return v
}
