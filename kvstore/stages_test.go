package kvstore

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/require"
	"pgregory.net/rapid"

	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/core/disk"
	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore/command"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
	"github.com/openvstorage/arakoon-go/model"
)

// stages holds nodes that apply the same log, with their checkpoints at different stages.
type stages struct {
	t     *testing.T
	nodes []*Store
	log   []core.Value
	want  [][]command.Result // results of the model
}

// stageOptions differ in all settings that must have no visible effect.
var stageOptions = []Options{
	{SlicePages: 1, VacuumPages: 1},
	{CheckpointEntries: 40, CheckpointBytes: 1 << 30, SlicePages: 2},
	{CheckpointEntries: 1 << 30, CheckpointBytes: 1 << 30, VacuumPages: 1},
}

func (s *stages) open(k int, d disk.Disk, cache *tree.Cache) {
	o := stageOptions[k]
	o.Functions, o.Cache = functions().Functions, cache
	s.nodes[k] = onDisk(d, o)
}

// follow applies the entries that a node has not applied yet.
func (s *stages) follow(t *rapid.T, k int) {
	for i := int(s.nodes[k].Applied()); i < len(s.log); i++ {
		for n, got := range applyValue(s.nodes[k], slices.Clone(s.log[i])) {
			if want := s.want[i][n]; !ResultOf(got).Equal(want) {
				t.Fatalf("node %d, instance %d, update %d: %v, model %v", k, i+1, n, got, want)
			}
		}
	}
}

// disturb advances the checkpoints of a node, or returns the node to a checkpoint.
func (s *stages) disturb(t *rapid.T, k int) {
	node := s.nodes[k]
	switch rapid.IntRange(0, 5).Draw(t, "what happens") {
	case 0:
		node.Freeze()
	case 1:
		settle(node)
	case 2:
		require.NoError(s.t, node.Close())
		s.open(k, node.opts.Disk, node.opts.Cache)
	case 3:
		export := s.nodes[rapid.IntRange(0, len(s.nodes)-1).Draw(t, "from")].Export()
		in, err := node.Import(export.Manifest(), "")
		require.NoError(s.t, err)
		transfer(s.t, export, in, rapid.IntRange(1, 5000).Draw(t, "chunk"))
		export.Close()
		require.NoError(s.t, in.Finish())
		require.NoError(s.t, node.Adopt(in))
	default:
		for range rapid.IntRange(1, 9).Draw(t, "slices") {
			runSlice(node)
		}
	}
}

// The test applies one log on nodes that checkpoint at different points and in different slices,
// restart, and install each other's snapshots. All of them must agree with the model.
func TestStages_AgreeWithModel(t *testing.T) {
	rapid.Check(t, func(r *rapid.T) {
		s := &stages{t: t, nodes: make([]*Store, len(stageOptions))}
		twin, cache := model.New(functions().Functions), tree.NewCache(64<<10)
		for k := range s.nodes {
			s.open(k, simdisk.NewMem(0), cache)
		}
		for range 12 {
			var encoded [][]byte
			var want []command.Result
			for _, u := range rapid.SliceOfN(anyUpdate(2), 1, 12).Draw(r, "batch") {
				encoded, want = append(encoded, command.Encode(u)), append(want, twin.Apply(u))
			}
			s.log, s.want = append(s.log, core.EncodeBatch(encoded)), append(s.want, want)
			for k := range s.nodes {
				s.disturb(r, k)
				s.follow(r, k)
				v := view(s.nodes[k])
				pastView{v, twin.Entries(), s.nodes[0].Chain()}.check(r)
				queryBoth(r, v, twin)
				v.Release()
			}
		}
		for _, node := range s.nodes {
			settle(node)
			inspectStore(t, node)
			node.Freeze()
			settle(node)
			if content := view(node).Content(); node.Stats().Content != content {
				r.Fatalf("the checkpoint has content digest %v, its entries have %v", node.Stats().Content, content)
			}
		}
	})
}
