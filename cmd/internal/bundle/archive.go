package bundle

import (
	"archive/tar"
	"bytes"
	"compress/gzip"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"os"
	"slices"

	"github.com/openvstorage/arakoon-go/realnet/config"
)

// Names of the files in the archive.
const (
	manifestName = "bundle.json"
	configName   = "arakoon.ini"
	caName       = "ca.crt"
	caKeyName    = "ca.key"
)

// formatVersion is the version of the bundle format that this package reads and writes.
const formatVersion = 1

// Limits on the uncompressed size of a bundle and on the number of files in it.
const (
	maxBytes = 8 << 20
	maxFiles = 16
)

type manifest struct {
	Format int    `json:"format"`
	Kind   Kind   `json:"kind"`
	Name   string `json:"name"`
}

// certificateFiles returns the certificates and keys by their names in the archive and on disk.
func (b *Bundle) certificateFiles() map[string][]byte {
	files := map[string][]byte{caName: b.ca, caKeyName: b.caKey, b.Name + ".crt": b.cert, b.Name + ".key": b.key}
	maps.DeleteFunc(files, func(_ string, content []byte) bool { return len(content) == 0 })
	return files
}

// encode returns the contents of the bundle file. Equal bundles have equal encodings.
func (b *Bundle) encode() ([]byte, error) {
	files := b.certificateFiles()
	files[configName] = []byte(b.text)
	var err error
	if files[manifestName], err = json.Marshal(manifest{Format: formatVersion, Kind: b.Kind, Name: b.Name}); err != nil {
		return nil, err
	}
	return encodeArchive(files)
}

func encodeArchive(files map[string][]byte) ([]byte, error) {
	var out bytes.Buffer
	compressor := gzip.NewWriter(&out)
	archive := tar.NewWriter(compressor)
	for _, name := range slices.Sorted(maps.Keys(files)) {
		if err := archive.WriteHeader(&tar.Header{Name: name, Mode: secretMode, Size: int64(len(files[name]))}); err != nil {
			return nil, err
		}
		if _, err := archive.Write(files[name]); err != nil {
			return nil, err
		}
	}
	err := errors.Join(archive.Close(), compressor.Close())
	return out.Bytes(), err
}

// Read reads and validates the bundle file at path.
func Read(path string) (*Bundle, error) {
	f, err := os.Open(path)
	if err != nil {
		return nil, fmt.Errorf("%v. Next: copy the bundle from the administrator's machine, "+
			"where arakoon config bundle writes it to NAME-bundles beside the configuration file", err)
	}
	defer func() { _ = f.Close() }() // the file was only read
	compressed, err := gzip.NewReader(f)
	if err != nil {
		return nil, fmt.Errorf("%s is not a bundle. Next: use a .bundle file that arakoon init or arakoon config bundle has written", path)
	}
	b, err := decode(compressed)
	if newer, ok := errors.AsType[newerFormat](err); ok {
		return nil, fmt.Errorf("%s has format %d, but this release reads only format %d. Next: install the release that wrote the bundle", path, newer, formatVersion)
	}
	if err != nil {
		return nil, fmt.Errorf("%s is damaged or is not a bundle: %v. Next: copy the bundle again", path, err)
	}
	if err := b.checkUsable(); err != nil {
		return nil, fmt.Errorf("the certificate in %s cannot be used: %v. Next: check this machine's clock, or run arakoon tls renew on the administrator's machine and copy the new bundle", path, err)
	}
	return b, nil
}

// newerFormat is the error for a bundle that a later release has written.
type newerFormat int

func (v newerFormat) Error() string { return fmt.Sprintf("unsupported format %d", int(v)) }

func decode(uncompressed io.Reader) (*Bundle, error) {
	files, err := decodeArchive(uncompressed)
	if err != nil {
		return nil, err
	}
	var m manifest
	if err := json.Unmarshal(files[manifestName], &m); err != nil || m.Format < formatVersion {
		return nil, fmt.Errorf("it has no valid %s", manifestName)
	}
	if m.Format > formatVersion {
		return nil, newerFormat(m.Format)
	}
	b := &Bundle{Kind: m.Kind, Name: m.Name, text: string(files[configName]), ca: files[caName], cert: files[m.Name+".crt"], key: files[m.Name+".key"]}
	if b.Kind == Admin {
		b.caKey = files[caKeyName]
	}
	return b, b.validate()
}

// decodeArchive returns the files of a tar archive by name. The names are never used as paths.
func decodeArchive(uncompressed io.Reader) (map[string][]byte, error) {
	// Reading to the end verifies gzip's checksum, which a tar reader would stop short of.
	whole, err := io.ReadAll(io.LimitReader(uncompressed, maxBytes+1))
	if err != nil {
		return nil, err
	}
	if len(whole) > maxBytes {
		return nil, fmt.Errorf("it is larger than %d bytes", maxBytes)
	}
	files := map[string][]byte{}
	archive := tar.NewReader(bytes.NewReader(whole))
	for {
		header, err := archive.Next()
		if errors.Is(err, io.EOF) {
			return files, nil
		}
		if err != nil {
			return nil, err
		}
		// A sparse file could expand beyond the size of the archive.
		if header.Size > config.MaxFileBytes || len(files) == maxFiles {
			return nil, errors.New("it contains too many files, or a file that is too large")
		}
		if files[header.Name], err = io.ReadAll(archive); err != nil {
			return nil, err
		}
	}
}
