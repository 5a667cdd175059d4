// Command tools writes the container image of a release: one layer on an empty base, as a file
// for "docker load". Its module also pins the other tools of "make release", which thus stay out
// of the requirements of a program that uses the client.
//
//	tools LAYER.tar ARCH VERSION OUT.tar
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
	if len(os.Args) != 5 {
		fmt.Fprintln(os.Stderr, "usage: tools LAYER.tar ARCH VERSION OUT.tar")
		os.Exit(2)
	}
	if err := writeImage(os.Args[1], os.Args[2], os.Args[3], os.Args[4]); err != nil {
		fmt.Fprintln(os.Stderr, "no image was written:", err)
		os.Exit(1)
	}
}

func writeImage(layerFile, arch, version, out string) error {
	tag, err := name.NewTag("arakoon:" + version)
	if err != nil {
		return err
	}
	layer, err := tarball.LayerFromFile(layerFile)
	if err != nil {
		return err
	}
	image, err := mutate.ConfigFile(empty.Image, config(arch, version))
	if err != nil {
		return err
	}
	if image, err = mutate.AppendLayers(image, layer); err != nil {
		return err
	}
	return tarball.WriteToFile(out, tag, image)
}

// config says how the image is run. The user is a number, by which Kubernetes can tell that it
// isn't root; the layer gives it the state directory.
func config(arch, version string) *v1.ConfigFile {
	return &v1.ConfigFile{OS: "linux", Architecture: arch, RootFS: v1.RootFS{Type: "layers"}, Config: v1.Config{
		User:       "65532:65532",
		Entrypoint: []string{"arakoon"},
		Cmd:        []string{"server"},
		Env:        []string{"PATH=/usr/bin", "STATE_DIRECTORY=/var/lib/arakoon"},
		WorkingDir: "/var/lib/arakoon",
		Volumes:    map[string]struct{}{"/var/lib/arakoon": {}},
		Labels:     map[string]string{"org.opencontainers.image.version": version, "org.opencontainers.image.licenses": "Apache-2.0"},
	}}
}
