// Command tools builds a container image of a release. The image consists of one layer on an
// empty base, and is written as a tarball for "docker load". This module also pins the other tools
// that "make release" uses, so that they do not become dependencies of programs that import the
// client.
//
//	tools NAME LAYER.tar ARCH VERSION OUT.tar
package main

import (
	"fmt"
	"os"

	"github.com/google/go-containerregistry/pkg/name"
	v1 "github.com/google/go-containerregistry/pkg/v1"
	"github.com/google/go-containerregistry/pkg/v1/empty"
	"github.com/google/go-containerregistry/pkg/v1/mutate"
	"github.com/google/go-containerregistry/pkg/v1/tarball"
)

func main() {
	if len(os.Args) != 6 {
		fmt.Fprintln(os.Stderr, "usage: tools NAME LAYER.tar ARCH VERSION OUT.tar")
		os.Exit(2)
	}
	if err := writeImage(os.Args[1], os.Args[2], os.Args[3], os.Args[4], os.Args[5]); err != nil {
		fmt.Fprintln(os.Stderr, "failed to write the image:", err)
		os.Exit(1)
	}
}

func writeImage(imageName, layerFile, arch, version, out string) error {
	config, ok := configs[imageName]
	if !ok {
		return fmt.Errorf("unknown image %q", imageName)
	}
	config.Labels = map[string]string{
		"org.opencontainers.image.version":  version,
		"org.opencontainers.image.licenses": "Apache-2.0",
	}
	tag, err := name.NewTag(imageName + ":" + version)
	if err != nil {
		return err
	}
	layer, err := tarball.LayerFromFile(layerFile)
	if err != nil {
		return err
	}
	image, err := mutate.ConfigFile(empty.Image,
		&v1.ConfigFile{OS: "linux", Architecture: arch, RootFS: v1.RootFS{Type: "layers"}, Config: config})
	if err != nil {
		return err
	}
	if image, err = mutate.AppendLayers(image, layer); err != nil {
		return err
	}
	return tarball.WriteToFile(out, tag, image)
}

// configs holds the runtime configuration of each image.
var configs = map[string]v1.Config{
	// The user is numeric so that Kubernetes can verify that it is not root. In the layer, that user owns
	// the state directory.
	"arakoon": {
		User:       "65532:65532",
		Entrypoint: []string{"arakoon"},
		Cmd:        []string{"server"},
		Env:        []string{"PATH=/usr/bin", "STATE_DIRECTORY=/var/lib/arakoon"},
		WorkingDir: "/var/lib/arakoon",
		Volumes:    map[string]struct{}{"/var/lib/arakoon": {}},
	},
	// Like etcd's image, this one has no entry point and runs as root, because existing deployments name
	// the program in their command and mount directories of root.
	"arakoon-etcd": {
		Cmd:          []string{"/usr/local/bin/etcd"},
		Env:          []string{"PATH=/usr/local/bin"},
		WorkingDir:   "/var/lib/etcd",
		ExposedPorts: map[string]struct{}{"2379/tcp": {}, "2380/tcp": {}},
	},
}
