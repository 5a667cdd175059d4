// Package destination parses the location of a backup archive, which is a directory or an s3://
// URL. It is separate from package bucket so that loading a configuration file does not link the
// S3 client.
package destination

import (
	"errors"
	"fmt"
	"maps"
	"net/url"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
)

// Destination is the location of an archive. Exactly one of Directory and Bucket is set.
type Destination struct {
	Directory string

	Bucket   string
	Prefix   string   // empty, or ends in a slash
	Endpoint *url.URL // nil for the default
	Region   string   // empty for the default
}

var (
	bucketName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9._-]{1,61}[A-Za-z0-9]$`)
	regionName = regexp.MustCompile(`^[A-Za-z0-9_-]+$`)

	errCredentials = errors.New("the URL must not contain credentials: set AWS_ACCESS_KEY_ID and AWS_SECRET_ACCESS_KEY in the environment instead")
	errSyntax      = errors.New("expected a directory or s3://BUCKET/PREFIX, optionally followed by ?endpoint=URL&region=REGION")
)

// Parse parses the path of a directory, or a URL of the form
// s3://BUCKET/PREFIX?endpoint=URL&region=REGION in which everything after the bucket is optional.
//
// A text that Parse accepts contains no credentials and is safe to log. A text that it rejects may
// contain some, so errors never quote the text.
func Parse(text string) (Destination, error) {
	scheme, _, isURL := strings.Cut(text, "://")
	switch {
	case text == "" || strings.HasPrefix(text, "s3:") && !isURL:
		return Destination{}, errSyntax
	case !isURL:
		return Destination{Directory: filepath.Clean(text)}, nil
	case scheme != "s3":
		return Destination{}, errSyntax
	case strings.Contains(text, "@"):
		// A secret key may contain slashes, so url.Parse would not always recognize it.
		return Destination{}, errCredentials
	}
	u, err := url.Parse(text)
	if err != nil || strings.Contains(text, "#") {
		return Destination{}, errSyntax
	}
	if !bucketName.MatchString(u.Host) {
		return Destination{}, errors.New("s3:// must be followed by a bucket name of 3 to 63 characters, and the server belongs in ?endpoint=URL")
	}
	d := Destination{Bucket: u.Host}
	if prefix := strings.Trim(u.Path, "/"); prefix != "" {
		for element := range strings.SplitSeq(prefix, "/") {
			if element == "" || element == "." || element == ".." {
				return Destination{}, errors.New(`the prefix must not contain "//", "." or ".." as a path element`)
			}
		}
		d.Prefix = prefix + "/"
	}
	if err := d.parseQuery(u.RawQuery); err != nil {
		return Destination{}, err
	}
	return d, nil
}

func (d *Destination) parseQuery(raw string) error {
	query, err := url.ParseQuery(raw)
	if err != nil {
		return errSyntax
	}
	for _, key := range slices.Sorted(maps.Keys(query)) {
		values := query[key]
		switch {
		case key != "endpoint" && key != "region":
			return errors.New("the only parameters of the URL are endpoint and region, and credentials belong in the environment")
		case len(values) > 1:
			return fmt.Errorf("the parameter %s is repeated", key)
		case key == "endpoint":
			d.Endpoint, err = ParseEndpoint(values[0])
			if err != nil {
				return err
			}
		case !regionName.MatchString(values[0]):
			return errors.New("the region must be a name such as eu-west-1")
		default:
			d.Region = values[0]
		}
	}
	return nil
}

// ParseEndpoint parses the address of an S3 server. Like those of Parse, its errors never quote
// the text.
func ParseEndpoint(text string) (*url.URL, error) {
	if strings.Contains(text, "@") {
		return nil, errCredentials
	}
	u, err := url.Parse(strings.TrimSuffix(text, "/"))
	if err != nil || u.Scheme != "http" && u.Scheme != "https" || u.Hostname() == "" || u.Path != "" || strings.ContainsAny(text, "?#") {
		return nil, errors.New("the endpoint must have the form https://HOST[:PORT] or http://HOST[:PORT]")
	}
	return u, nil
}

// CheckSeparate returns an error if one of the directories archive and data contains the other.
// It compares the absolute paths without following symbolic links.
func CheckSeparate(archive, data string) error {
	switch {
	case contains(data, archive):
		return fmt.Errorf("%s is inside the data directory %s, and would be lost together with the data", archive, data)
	case contains(archive, data):
		return fmt.Errorf("%s contains the data directory %s, but must hold only backups", archive, data)
	}
	return nil
}

func contains(outer, inner string) bool {
	relative, err := filepath.Rel(outer, inner)
	return err == nil && filepath.IsLocal(relative)
}
