package server

import (
	"crypto/tls"
	"fmt"
	"html"
	"net"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core/admission"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/realnet/client"
	"github.com/openvstorage/arakoon-go/realnet/clusterinfo"
	"github.com/openvstorage/arakoon-go/realnet/guard"
	"github.com/openvstorage/arakoon-go/realnet/nettest"
)

// The nodes query each other with their own certificates, which belong to no user. The end-to-end
// suite "monitoring" covers more states.
func TestPage_ShowsTheOtherNodesUnderTLS(t *testing.T) {
	t.Parallel()
	l := newSecuredCluster(t, 2, mutual)
	l.withAdminUser()
	certificate := l.tlsOf("root")
	nettest.Eventually(t, "a page with both nodes", func() bool {
		_, page := l.https(t, certificate, request{path: "/"})
		require.True(t, strings.HasSuffix(page, "</html>\n"), page)
		return strings.Count(page, "<dt>uptime</dt>") == 2
	})
	_, page := l.https(t, certificate, request{path: "/"})
	require.Regexp(t, "</time><span>(master changed|this node is master)", page)
	require.NotContains(t, page, "Counters since startup")
	_, page = l.https(t, certificate, request{path: "/internals"})
	require.Regexp(t, "(?s)Counters since startup.*</html>\n$", page)
}

func TestKeys_WithUsersTheRolesDecide(t *testing.T) {
	t.Parallel()
	l := newSecuredCluster(t, 1, func(c *Config) { c.TLS.Admin = false }) // the admin port itself requires no identity
	root, ctx := l.withAdminUser(), testContext(t)
	require.NoError(t, root.Apply(ctx, client.NewSequence().Set("p/k", []byte("shared")).Set("q/k", []byte("secret"))))
	require.NoError(t, root.Admin().AddUser(ctx, "alice"))
	require.NoError(t, root.Admin().GrantRole(ctx, "alice", clusterinfo.Grant{Role: read, Prefix: "p/"}))
	token, err := root.Admin().NewToken(ctx, "alice")
	require.NoError(t, err)
	check := func(certificate *tls.Config, r request, wantCode int, want string) {
		t.Helper()
		code, page := l.https(t, certificate, r)
		require.Equal(t, wantCode, code, page)
		require.Contains(t, page, want)
		require.Equal(t, want == "secret", strings.Contains(page, "secret") || strings.Contains(page, "q/k") || strings.Contains(page, "q%2fk"), page)
	}
	check(l.tlsOf("root"), request{path: "/keys?prefix=q/"}, http.StatusOK, "secret")
	check(l.tlsOf("root"), request{path: "/key?key=q/k"}, http.StatusOK, "secret")
	check(l.tlsOf("alice"), request{path: "/key?key=q/other"}, http.StatusForbidden, "alice lacks the role read")
	check(l.tlsOf("root"), request{path: "/key?key=q/k&download", host: "evil.example"}, http.StatusForbidden, "cross-site request")
	check(l.tlsOf("alice"), request{path: "/keys?prefix=p/"}, http.StatusOK, "shared")
	check(nil, request{path: "/keys", token: token}, http.StatusOK, `href="keys?space=native&amp;prefix=p%2f"`)
	check(nil, request{path: "/keys?prefix=q/", token: token}, http.StatusForbidden, "alice lacks the role read")
	check(nil, request{path: "/keys?prefix=p/&start=q", token: token}, http.StatusOK, "No keys")
	check(l.tlsOf("outsider"), request{path: "/keys"}, http.StatusForbidden, "outsider is not a known user")
	check(foreignTLS(t, l, "root"), request{path: "/keys"}, http.StatusUnauthorized, "arakoon user token NAME")
	check(nil, request{path: "/keys"}, http.StatusUnauthorized, "arakoon user token NAME")
	check(l.tlsOf("root"), request{path: "/keys", host: "evil.example"}, http.StatusForbidden, "cross-site request")

	require.NoError(t, root.Admin().AddUser(ctx, command.Anonymous))
	require.NoError(t, root.Admin().GrantRole(ctx, command.Anonymous, clusterinfo.Grant{Role: read, Prefix: "p/"}))
	check(nil, request{path: "/keys?prefix=p/"}, http.StatusOK, "shared")
	check(nil, request{path: "/keys", token: "wrong"}, http.StatusUnauthorized, "the token does not belong to any user")
}

func TestTop_ShowsTheClientsOfAllNodesOnlyToReadersOfAllKeys(t *testing.T) {
	t.Parallel()
	var ports []net.Listener
	l := newSecuredCluster(t, 3, func(c *Config) {
		for i := len(ports); i < len(c.Nodes); i++ { // all nodes share this slice, and the first has not started yet
			ports = append(ports, nettest.Listen(t, "127.0.0.1:0"))
			c.Nodes[i].AdminPort = nettest.PortOf(ports[i])
		}
		require.NoError(t, c.AdminListener.Close())
		c.AdminListener = ports[c.self()]
	})
	root, ctx := l.withAdminUser(), testContext(t)
	require.NoError(t, root.Apply(ctx, client.NewSequence().Set("p/<i>", nil).Set("q/secret", nil)))
	require.NoError(t, root.Admin().AddUser(ctx, "alice"))
	require.NoError(t, root.Admin().GrantRole(ctx, "alice", clusterinfo.Grant{Role: read, Prefix: "p/"}))
	l.everywhere("the role is known", func(s *Server) bool { return s.Policy().HasRole("alice") })
	remote := l.servers[2].gate.Open("remote", &net.TCPAddr{IP: net.IPv4(192, 0, 2, 1)}, func() bool { return true })
	defer remote.Close()
	awaitPage := func(user, path, want string) (page string) {
		t.Helper()
		certificate := l.tlsOf(user)
		nettest.Eventually(t, want, func() bool { // another node may be too slow once
			remote.Record(time.Now(), &guard.Request{Operation: "GET", Key: "q/secret"})
			_, page = l.https(t, certificate, request{path: path})
			return strings.Contains(page, want)
		})
		return page
	}

	page := awaitPage("root", "/top", "<b>remote</b></td><td>192.0.2.1</td>")
	require.Contains(t, page, "<code>p/&lt;i&gt;</code>")
	for path, want := range map[string]string{
		"/top": "alice lacks the role read", "/clients": "alice lacks the role read", "/sizes": "alice lacks the role read",
		"/top?prefix=p/": "<code>p/&lt;i&gt;</code>", "/sizes?prefix=p/": `"keys":1`,
	} {
		require.NotRegexp(t, "secret|remote", awaitPage("alice", path, want))
		code, _ := l.https(t, nil, request{path: path})
		require.Equal(t, http.StatusUnauthorized, code)
	}
	l.stop(2)
	require.Contains(t, awaitPage("root", "/top", "Clients are missing from this list"), "node n2: its admin port")
}

// The ports are those of arakoon dev.
func TestKeys_NeedAnIdentityWhereTheClientPortDoes(t *testing.T) {
	t.Parallel()
	l := newSecuredCluster(t, 1, func(c *Config) { c.TLS.Admin, c.TLS.ValidateService = false, true })
	ctx, port := testContext(t), l.servers[0].AdminAddr()
	require.NoError(t, l.as("alice").Set(ctx, "k", []byte("secret")))
	code, page := nettest.HTTPGet(t, port, "/keys")
	require.Equal(t, http.StatusForbidden, code)
	require.Contains(t, page, "arakoon user token admin")
	require.NotContains(t, page, "secret")
	_, page = l.https(t, l.tlsOf("alice"), request{path: "/keys"})
	require.Contains(t, page, "secret")

	root := l.withAdminUser()
	require.NoError(t, root.Admin().AddUser(ctx, command.Anonymous))
	require.NoError(t, root.Admin().GrantRole(ctx, command.Anonymous, clusterinfo.Grant{Role: read}))
	code, _ = nettest.HTTPGet(t, port, "/keys")
	require.Equal(t, http.StatusUnauthorized, code, "the client port lets no anonymous client in")
}

func TestKeys_ArePagedAndEscaped(t *testing.T) {
	t.Parallel()
	tr := newTrio(t, 1, withAdmin(t))
	const prefix, count = "<i>&\xff #", 120
	s := client.NewSequence().Set("other", nil)
	for i := range count {
		s.Set(fmt.Sprintf("%s%03d", prefix, i), []byte("<i>\x00"))
	}
	require.NoError(t, tr.client.Apply(testContext(t), s))
	var all strings.Builder
	for next := []string{"", "keys?prefix=%3Ci%3E%26%FF"}; next != nil; {
		code, page := nettest.HTTPGet(t, tr.servers[0].AdminAddr(), "/"+html.UnescapeString(next[1]))
		require.Equal(t, http.StatusOK, code, page)
		all.WriteString(page)
		next = regexp.MustCompile(`rel="next" href="([^"]*)"`).FindStringSubmatch(page)
	}
	require.Equal(t, count, strings.Count(all.String(), "<tr><td>"))
	require.Contains(t, all.String(), `<code>&lt;i&gt;&amp;\xff #119</code></a></td><td><code>&lt;i&gt;\x00</code>`)
	require.NotContains(t, all.String(), "<i>")

	link := "/" + html.UnescapeString(regexp.MustCompile(`href="(key\?[^"]*)"`).FindStringSubmatch(all.String())[1])
	get := func(path string, wantCode int) string {
		t.Helper()
		code, page := nettest.HTTPGet(t, tr.servers[0].AdminAddr(), path)
		require.Equal(t, wantCode, code, page)
		return page
	}
	page := get(link, http.StatusOK)
	require.Contains(t, page, "3c 69 3e 00")
	require.NotContains(t, page, "<i>")
	require.Equal(t, "<i>\x00", get(link+"&download", http.StatusOK))

	large := strings.Repeat("<i>", 1<<18)
	require.NoError(t, tr.client.Set(testContext(t), "large", []byte(large)))
	require.True(t, strings.Contains(get("/key?key=large", http.StatusOK), html.EscapeString(large)+"</pre>"), "the page has the whole value")
	require.True(t, get("/key?key=large&download", http.StatusOK) == large, "the download has the whole value")
	require.Contains(t, get("/key?key=missing&download", http.StatusNotFound), "does not exist in the native key space")
	require.Contains(t, get("/keys?space=etcd", http.StatusNotFound), "arakoon cluster features --enable revisions")
	get("/keys?space=other", http.StatusBadRequest)
	nettest.Eventually(t, "the pages have released their memory", func() bool {
		return !slices.ContainsFunc(tr.servers[0].gate.Stats(), func(p admission.PoolStats) bool { return p.Held > 0 })
	})
}
