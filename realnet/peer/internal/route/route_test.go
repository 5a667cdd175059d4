package route

import (
	"testing"
	"time"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
)

var (
	voter, fresh, retired = disk(1), disk(2), disk(3)
	begin                 = time.Unix(1, 0)
	later                 = begin.Add(time.Minute)
)

func disk(n byte) handshake.Identity { return handshake.Identity{Disk: handshake.Fingerprint{n}} }

// table is that of a voter with two known addresses, in whose name an outsider calls.
func table(missed ...string) *Table {
	t := New(begin, time.Minute)
	t.Learn(Known{File: []string{"file"}, Log: []string{"log"}, Member: true, Voter: voter.Disk, Retired: []handshake.Fingerprint{retired.Disk}})
	t.Add(&Caller{Identity: fresh, Announced: []string{"claimed"}})
	for _, addr := range missed {
		t.Miss(addr)
	}
	return t
}

func TestAClaimedAddressIsTriedOnlyWhileTheMemberIsUnreachable(t *testing.T) {
	require.Equal(t, []string{"claimed"}, table("file", "log").Candidates(Claimed, later))
	for what, edit := range map[string]func(*Table){
		"not tried everywhere": func(r *Table) { delete(r.missed, "log") },
		"no member":            func(r *Table) { r.known.Member = false },
		"the voter calls":      func(r *Table) { r.Add(&Caller{Identity: voter, Proven: true}) },
		"the voter is linked":  func(r *Table) { r.Offer(&Link{voter, "log"}, Log, begin) },
		"a new disk is linked": func(r *Table) { r.Offer(&Link{disk(4), "file"}, File, begin) },
		"not tried since":      func(r *Table) { r.Offer(&Link{voter, "log"}, Log, begin); r.Lose(r.link, begin) },
		"it may just restart": func(r *Table) {
			r.Offer(&Link{voter, "log"}, Log, begin)
			r.Lose(r.link, begin.Add(time.Second))
			r.Miss("file")
			r.Miss("log")
		},
	} {
		r := table("file", "log")
		edit(r)
		require.Empty(t, r.Candidates(Claimed, later), what)
		require.False(t, r.Offer(&Link{voter, "claimed"}, Claimed, later), what)
	}
}

func TestAProvenAnnouncementCountsOnceTheKnownAddressesHaveFailed(t *testing.T) {
	r, c := table("file"), &Caller{Identity: voter, Announced: []string{"moved"}, Proven: true}
	r.Add(c)
	require.Empty(t, r.Candidates(Proven, later))
	r.Miss("log")
	require.Equal(t, []string{"moved"}, r.Candidates(Proven, begin))
	require.False(t, r.Offer(&Link{fresh, "file"}, File, later), "another disk is told everything while the voter lives")
	r.Remove(c)
	require.Empty(t, r.Candidates(Proven, later))
}

func TestTheLinkMovesOnlyToABetterCandidate(t *testing.T) {
	require.False(t, table().Offer(&Link{fresh, "file"}, File, later), "the voter may be at the log's address")
	r := table("log")
	sources := map[string]Origin{"file": File, "log": Log, "moved": Proven, "claimed": Claimed}
	links := []*Link{{retired, "file"}, {disk(4), "claimed"}, {disk(5), "file"}, {fresh, "log"}, {voter, "moved"}, {voter, "log"}, {voter, "file"}}
	for i, l := range links {
		require.True(t, r.Offer(l, sources[l.Dialled], later), "link %d", i)
		for k, worse := range links[:i] {
			require.False(t, r.Offer(worse, sources[worse.Dialled], later), "link %d after %d", k, i)
			require.False(t, r.Lose(worse, later))
		}
	}
	for s := range NumOrigins {
		require.Empty(t, r.Candidates(s, later))
	}
}

func TestASecondProcessIsRefusedUnlessItIsTheBetterOne(t *testing.T) {
	clone, old := handshake.Identity{Disk: voter.Disk, Address: "elsewhere"}, handshake.Identity{}
	for i, c := range []struct {
		linked, calls handshake.Identity
		want          handshake.Refusal
	}{
		{voter, voter, handshake.Accepted}, {fresh, voter, handshake.Accepted}, {retired, fresh, handshake.Accepted},
		{voter, old, handshake.Accepted}, {old, voter, handshake.Accepted}, {voter, retired, handshake.Replaced},
		{voter, fresh, handshake.NameInUse}, {voter, clone, handshake.NameInUse}, {fresh, disk(4), handshake.NameInUse},
	} {
		r := table("log")
		require.True(t, r.Offer(&Link{c.linked, "file"}, File, later))
		require.Equal(t, c.want, r.CheckCaller(&Caller{Identity: c.calls}), "case %d", i)
	}
}

func TestARelocatedNodeUsesOnlyItsFile(t *testing.T) {
	r := table("file", "log")
	r.known.FileOnly = true
	original := &Caller{Identity: handshake.Identity{Disk: voter.Disk, Address: "log"}, Announced: []string{"log"}, Proven: true}
	require.Equal(t, handshake.NotInFile, r.CheckCaller(original))
	require.Equal(t, handshake.Accepted, r.CheckCaller(&Caller{Identity: voter, Announced: []string{"file"}}))
	for s := Log; s < NumOrigins; s++ {
		require.Empty(t, r.Candidates(s, later))
	}
	require.False(t, r.Offer(&Link{original.Identity, "log"}, Log, later))

	proxied := &Caller{Identity: voter, Announced: []string{"behind the proxy"}}
	require.Equal(t, handshake.NotInFile, r.CheckCaller(proxied))
	require.True(t, r.Offer(&Link{voter, "file"}, File, later))
	require.Equal(t, handshake.Accepted, r.CheckCaller(proxied))
	require.Equal(t, handshake.NotInFile, r.CheckCaller(original))
}

func TestACallerThatClaimsTheRecordedAddressIsDialledNowhereElse(t *testing.T) {
	r := table("file", "log")
	r.callers[0].Announced = []string{"log", "claimed"}
	require.Empty(t, r.Candidates(Claimed, later))
}
