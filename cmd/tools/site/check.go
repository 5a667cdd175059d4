package main

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"maps"
	"net/url"
	"path"
	"slices"
	"strings"

	"golang.org/x/net/html"
)

// checkLinks reports the links, anchors, images, scripts and style sheets in the HTML of a site that are broken, that
// would break below another path, or that would be loaded from another host. It does not follow links to other hosts,
// and cannot see the links that a script creates.
func checkLinks(site fs.FS) error {
	pages := map[string]*html.Node{}
	err := fs.WalkDir(site, ".", func(name string, _ fs.DirEntry, err error) error {
		if err != nil || path.Ext(name) != ".html" {
			return err
		}
		data, err := fs.ReadFile(site, name)
		if err != nil {
			return err
		}
		pages[name], err = html.Parse(bytes.NewReader(data))
		return err
	})
	if err != nil {
		return err
	}

	var problems []error
	for _, name := range slices.Sorted(maps.Keys(pages)) {
		for n := range pages[name].Descendants() {
			isLoaded := !is(n, "a") && attribute(n, "rel") != "canonical"
			for _, a := range n.Attr {
				if a.Key != "href" && a.Key != "src" {
					continue
				}
				if err := checkLink(site, pages, name, a.Val, isLoaded); err != nil {
					problems = append(problems, fmt.Errorf("%s: broken link %q: %w", name, a.Val, err))
				}
			}
		}
	}
	return errors.Join(problems...)
}

// checkLink checks one address in the page from. isLoaded is true if a browser requests the address without a click.
func checkLink(site fs.FS, pages map[string]*html.Node, from, address string, isLoaded bool) error {
	if strings.HasPrefix(address, "data:") {
		return nil
	}
	u, err := url.Parse(address)
	switch {
	case err != nil:
		return err
	case u.Scheme != "" || u.Host != "":
		if isLoaded {
			return errors.New("the site must work offline, so it cannot load files from another host")
		}
		return nil
	case path.IsAbs(u.Path):
		return errors.New("the site must work below any path, so the address must be relative")
	}

	target := from
	if u.Path != "" {
		target = path.Join(path.Dir(from), u.Path)
	}
	if info, err := fs.Stat(site, target); err == nil && info.IsDir() {
		target = path.Join(target, "index.html")
	}
	if _, err := fs.Stat(site, target); err != nil {
		return fmt.Errorf("the site has no file %s", target)
	}
	// The simulator keeps its state in fragments such as #run=election. No heading has "=" in its anchor.
	isAnchor := u.Fragment != "" && !strings.Contains(u.Fragment, "=")
	if page := pages[target]; page != nil && isAnchor && findWith(page, "id", u.Fragment) == nil {
		return fmt.Errorf("%s has no such anchor", target)
	}
	return nil
}
