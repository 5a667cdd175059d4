package configfile

import (
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/openvstorage/arakoon-go/realnet/config"
)

func TestNodeOfHostPrefersTheFullName(t *testing.T) {
	cfg := &config.Config{Nodes: []config.Node{{Name: "cp1"}, {Name: "cp1.example.org"}}}
	require.Equal(t, "cp1.example.org", nodeOfHost(cfg, "cp1.example.org").Name)
	require.Equal(t, "cp1", nodeOfHost(cfg, "cp1.example.com").Name)
	require.Nil(t, nodeOfHost(cfg, "cp2.example.org"))
}
