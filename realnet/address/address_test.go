package address

import (
	"net"
	"os"
	"reflect"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"
)

func TestAnAddressRoundTrips(t *testing.T) {
	for text, want := range map[string]Address{
		"":                         {},
		"db-1.example messaging=1": {IPs: []string{"db-1.example"}, MessagingPort: 1},
		"10.0.0.1,fe80::1%eth0 client=1 messaging=2 admin=3 admin_ip=::": {[]string{"10.0.0.1", "fe80::1%eth0"}, 1, 2, 3, "::", 0, nil},
		"a etcd_urls=http://b:1,https://[::1] etcd=4": {IPs: []string{"a"}, EtcdPort: 4,
			EtcdURLs: []string{"http://b:1", "https://[::1]"}},
	} {
		if got, err := Parse(text); err != nil || !reflect.DeepEqual(got, want) || want.String() != text {
			t.Errorf("%q: read %#v, %v; written %q", text, got, err, want)
		}
	}
}

func TestAFieldOfALaterVersionIsSkipped(t *testing.T) {
	a, err := Parse("::1 tls=7 messaging=2")
	if err != nil || !reflect.DeepEqual(a.Messaging(), []string{"[::1]:2"}) || a.ClientPort != 0 {
		t.Fatal(a, err)
	}
}

func TestInvalidAddressesAreRefused(t *testing.T) {
	for _, text := range []string{" ", "a,,b", "a\nb", "a client=65536", "a client=-1", "a admin", "a admin_ip=[x]", strings.Repeat("a", MaxBytes+1)} {
		if a, err := Parse(text); err == nil || a.IPs != nil {
			t.Errorf("%q: %v, %v", text, a, err)
		}
	}
}

func TestWildcardAndLoopbackAreNotAdvertised(t *testing.T) {
	name, _ := os.Hostname()
	for ips, want := range map[string]string{"0.0.0.0": name, "127.0.0.1,db": "db", "::1": "[::1]"} {
		got := Address{IPs: strings.Split(ips, ","), EtcdPort: 1}.ClientURLs(true)
		if !reflect.DeepEqual(got, []string{"https://" + want + ":1"}) {
			t.Errorf("%s: %v", ips, got)
		}
	}
}

func TestLoopbackIsDialledOnlyForAPeerOnThisMachine(t *testing.T) {
	at := func(ip string) net.Addr { return &net.TCPAddr{IP: net.ParseIP(ip)} }
	for remote, want := range map[string]string{"10.0.0.1": "127.0.0.2", "::1": "127.0.0.2", "10.0.0.2": "10.0.0.2"} {
		if got := (Address{IPs: []string{"127.0.0.2"}}).SeenFrom(at("10.0.0.1"), at(remote)); got.IPs[0] != want {
			t.Errorf("from %s: %v", remote, got)
		}
	}
}

func TestPeerURLsNeedAHostAndOnePort(t *testing.T) {
	a, err := FromPeerURLs([]string{"https://m1.example.org:2380", "http://[2001:db8::1]:2380"})
	require.NoError(t, err)
	require.Equal(t, "m1.example.org,2001:db8::1 messaging=2380", a.String())
	require.True(t, SameEndpoint(a.String(), "2001:db8::1 client=2379 messaging=2380 etcd=2379"))
	require.False(t, SameEndpoint(a.String(), "2001:db8::1 client=2380 messaging=2381"))
	require.False(t, SameEndpoint("", ""))
	for _, urls := range [][]string{
		nil, {""}, {"m1:2380"}, {"http://m1"}, {"http://m1:0"}, {"http://0.0.0.0:2380"}, {"http://m1:2380/path"},
		{"unix://m1:2380"}, {"http://a,b:2380"}, {"http://m1:2380", "http://m1:2381"},
	} {
		_, err := FromPeerURLs(urls)
		require.Error(t, err, urls)
	}
}

func TestSameEndpoint_IgnoresTheSpellingOfAHost(t *testing.T) {
	for _, test := range []struct {
		a, b           string
		same, resolved bool
	}{
		{"fd00:0:0:0:0:0:0:00a1 messaging=1", "fd00::a1 client=2 messaging=1", true, true},
		{"::ffff:10.0.0.1 messaging=1", "10.0.0.2,10.0.0.1 messaging=1", true, true},
		{"LocalHost messaging=1", "localhost messaging=1", true, true},
		{"localhost messaging=1", "127.0.0.1 messaging=1", false, true},
		{"localhost messaging=1", "127.0.0.2 messaging=1", false, false},
		{"10.0.0.1 messaging=1", "10.0.0.1 messaging=2", false, false},
		{"10.0.0.1", "10.0.0.1", false, false},
	} {
		require.Equal(t, test.same, SameEndpoint(test.a, test.b), "%+v", test)
		require.Equal(t, test.resolved, SameResolvedEndpoint(test.a, test.b), "%+v", test)
	}
}
