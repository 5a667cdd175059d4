package admin

import (
	"net/url"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/replica"
	"github.com/openvstorage/arakoon-go/realnet/address"
	"github.com/openvstorage/arakoon-go/realnet/peer"
)

func TestParseMemberRequest(t *testing.T) {
	want := core.MemberRequest{Op: core.MemberOpReplace, Old: "a", Repeated: true, Node: core.Member{Name: "b.example.org", Datacentre: "west", Witness: true, Address: "::1 client=1"}}
	u, err := url.Parse(MemberRequestPath(&want))
	require.NoError(t, err)
	got, err := parseMemberRequest(u.Query())
	require.NoError(t, err)
	require.Equal(t, want, got)
	for _, bad := range [][2]string{{"verb", ""}, {"node", ""}, {"node", "global"}, {"node", "b]"}, {"node", ".."}, {"old", "\n"},
		{"datacentre", "west\nhome = /"}, {"address", strings.Repeat("a", 256)}} {
		q := u.Query()
		q.Set(bad[0], bad[1])
		_, err := parseMemberRequest(q)
		require.Error(t, err, "%q", bad)
	}
}

func TestDescribeFile_WhichFilesCouldBootstrapASecondCluster(t *testing.T) {
	ms := &core.Membership{Voters: []core.Member{{Name: "a"}, {Name: "b"}, {Name: "c"}}}
	for file, want := range map[string]bool{"abc": false, "abx": false, "axy": true, "a": true} {
		cfg := &Config{Name: "a"}
		for _, name := range file {
			cfg.Nodes = append(cfg.Nodes, peer.Node{Name: string(name)})
		}
		require.Equal(t, want, describeFile(cfg, ms).MayBootstrap, file)
		cfg.ClusterIncarnation = "5a0c91e7"
		require.False(t, describeFile(cfg, ms).MayBootstrap, file)
	}
}

func TestStatusHTML_ShowsAChangeOfMembers(t *testing.T) {
	st := &replica.Status{Name: "a", Joining: map[string]core.Obstacle{"c": {Kind: core.ObstacleCatchingUp}},
		Members: core.Membership{Joining: "c", Replaces: "b",
			Voters: []core.Member{{Name: "a"}, {Name: "b"}}, Learners: []core.Member{{Name: "c", Address: "far client=7"}}}}
	var d indexData
	d.Membership = describeMembers(&Config{Name: "a", Nodes: []peer.Node{{Name: "a"}}}, st, func(string) bool { return false },
		func(string) address.Address { return address.Address{} })
	require.True(t, d.Membership.Changing && d.Membership.Find("b").Leaving && d.Membership.Find("c").Joining)
	require.Equal(t, []string{"far:7"}, d.Membership.Find("c").Addresses())
	require.Regexp(t, `(?s)unreachable; leaves when c votes.*is catching up.*second cluster`, string(render("details.html", &d)))
}

func TestAddressOfMember_KeepsTheClientURLsAfterAnUpdateOfThePeerURL(t *testing.T) {
	announced := address.Address{IPs: []string{"10.0.0.1"}, MessagingPort: 2380, ClientPort: 12379, EtcdPort: 12379,
		EtcdURLs: []string{"http://10.0.0.1:12379"}}
	updated := address.Address{IPs: []string{"name"}, MessagingPort: 2381}
	m := &core.Member{Name: "a", Address: updated.String()}
	require.Empty(t, addressOfMember(&Config{}, m, false, announced).EtcdURLs, "another process has announced them")

	m.Former = address.Address{IPs: announced.IPs, MessagingPort: 2380}.String()
	got := addressOfMember(&Config{}, m, false, announced)
	require.Equal(t, announced.EtcdURLs, got.EtcdURLs)
	require.Equal(t, updated.Messaging(), got.Messaging())
}
