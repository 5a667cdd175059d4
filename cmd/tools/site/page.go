package main

import (
	"bytes"
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"os"
	"path"
	"slices"
	"strings"

	"golang.org/x/net/html"
)

// maxDescription is the length in bytes beyond which the description of a page is cut off.
const maxDescription = 200

// scenarioDir holds the scenarios that are built into the simulator. On the site, a link to one of these files runs it.
const scenarioDir = "sim/internal/whatif/tour"

// adaptFile applies adapt to a file.
func (p project) adaptFile(source, name string) error {
	data, err := os.ReadFile(name)
	if err != nil {
		return err
	}
	data, err = p.adapt(source, data)
	if err != nil {
		return err
	}
	return writeFile(name, data)
}

// adapt changes the HTML that mdBook has produced from the Markdown file source. It rewrites the links, sets the title
// and the description, and adds links to the simulator and the repository.
func (p project) adapt(source string, data []byte) ([]byte, error) {
	doc, err := html.Parse(bytes.NewReader(data))
	if err != nil {
		return nil, err
	}
	content := find(doc, "main")
	heading := find(content, "h1")
	title := find(doc, "title")
	description := findWith(doc, "name", "description")
	menu := findWith(doc, "class", "right-buttons")
	if heading == nil || title == nil || description == nil || menu == nil {
		return nil, fmt.Errorf("%s has no top-level heading, or the template of mdBook has changed", source)
	}
	toRoot := strings.Repeat("../", strings.Count(sitePath(source), "/"))

	var problems []error
	for _, n := range slices.Collect(content.Descendants()) {
		if err := p.rewriteLink(n, source, toRoot); err != nil {
			problems = append(problems, fmt.Errorf("%s: %w", source, err))
		}
	}

	title.FirstChild.Data = text(heading)
	if source != homePage {
		title.FirstChild.Data += " - Arakoon"
	}
	if intro := introduction(heading); intro != nil {
		setAttribute(description, "content", shorten(text(intro)))
		if source == homePage {
			paragraph := &html.Node{Type: html.ElementNode, Data: "p"}
			paragraph.AppendChild(link(simulatorPage, "button", "Open the simulator"))
			content.InsertBefore(paragraph, intro.NextSibling)
		}
	}
	if p.url != "" {
		menu.AppendChild(link(p.url, "repository", "Source code"))
	}
	menu.AppendChild(link(toRoot+simulatorPage, "button", "Simulator"))
	if theme := findWith(doc, "id", "mdbook-theme-navy"); theme != nil {
		theme.FirstChild.Data = "Dark" // site.css hides the other dark themes.
	}

	var out bytes.Buffer
	problems = append(problems, html.Render(&out, doc))
	return out.Bytes(), errors.Join(problems...)
}

// rewriteLink adapts n to the layout of the site if it is a link or an image that refers to a file of the repository.
func (p project) rewriteLink(n *html.Node, source, toRoot string) error {
	key := "href"
	if is(n, "img") {
		key = "src"
	}
	u, err := url.Parse(attribute(n, key))
	if err != nil || u.Scheme != "" || u.Host != "" || u.Path == "" {
		return err
	}
	target := path.Join(path.Dir(source), u.Path)
	if !p.has(target) {
		target = bookPath(target) // mdBook has replaced .md with .html.
	}
	if !p.has(target) {
		return fmt.Errorf("broken link: %s does not exist", target)
	}

	switch {
	case sitePath(target) != "":
		u.Path = toRoot + sitePath(target)
		setAttribute(n, key, u.String())
	case is(n, "img"):
		return fmt.Errorf("the image %s is not part of the site\n  next: move it to docs/images", target)
	case path.Dir(target) == scenarioDir:
		name := strings.TrimSuffix(path.Base(target), ".scenario")
		setAttribute(n, key, toRoot+simulatorPage+"#run="+name)
	case p.url != "":
		u.Path = path.Join("/blob", p.commit, target)
		setAttribute(n, key, p.url+u.String())
	default:
		n.Data = "span"
		n.Attr = nil
	}
	if is(n, "img") && target == simulatorImage {
		linkToSimulator(n, toRoot)
	}
	return nil
}

// linkToSimulator makes an image a link to the simulator.
func linkToSimulator(image *html.Node, toRoot string) {
	// mdBook wraps an image that is not a link in a label, which enlarges the image when it is clicked.
	parent := image.Parent
	if is(parent, "label") || is(parent, "a") || is(parent, "span") {
		parent.RemoveChild(image)
		parent.Parent.InsertBefore(image, parent)
		parent.Parent.RemoveChild(parent)
	}
	a := link(toRoot+simulatorPage, "picture", "")
	image.Parent.InsertBefore(a, image)
	image.Parent.RemoveChild(image)
	a.AppendChild(image)
}

func (p project) has(name string) bool {
	_, err := fs.Stat(p.files, name)
	return err == nil
}

// introduction returns the first paragraph with text between the title and the next heading, or nil.
func introduction(heading *html.Node) *html.Node {
	for n := heading.NextSibling; n != nil && !is(n, "h2"); n = n.NextSibling {
		if is(n, "p") && text(n) != "" {
			return n
		}
	}
	return nil
}

// shorten cuts a description after the last sentence that fits, or else after the last word.
func shorten(s string) string {
	if len(s) <= maxDescription {
		return s
	}
	s = s[:maxDescription]
	if end := strings.LastIndex(s, ". "); end > 0 {
		return s[:end+1]
	}
	return s[:strings.LastIndex(s, " ")+1] + "..."
}

func link(href, class, label string) *html.Node {
	a := &html.Node{Type: html.ElementNode, Data: "a"}
	a.Attr = []html.Attribute{{Key: "href", Val: href}, {Key: "class", Val: class}}
	a.AppendChild(&html.Node{Type: html.TextNode, Data: label})
	return a
}

func is(n *html.Node, tag string) bool {
	return n.Type == html.ElementNode && n.Data == tag
}

// find returns the first element with a tag below root, or nil. The root may be nil.
func find(root *html.Node, tag string) *html.Node {
	if root == nil {
		return nil
	}
	for n := range root.Descendants() {
		if is(n, tag) {
			return n
		}
	}
	return nil
}

// findWith returns the first element below root whose attribute has a value, or nil.
func findWith(root *html.Node, key, value string) *html.Node {
	for n := range root.Descendants() {
		if attribute(n, key) == value {
			return n
		}
	}
	return nil
}

// text returns the text below root on one line.
func text(root *html.Node) string {
	var all strings.Builder
	for n := range root.Descendants() {
		if n.Type == html.TextNode {
			all.WriteString(n.Data)
		}
	}
	return strings.Join(strings.Fields(all.String()), " ")
}

func attribute(n *html.Node, key string) string {
	for _, a := range n.Attr {
		if a.Key == key {
			return a.Val
		}
	}
	return ""
}

// setAttribute changes an attribute that n already has.
func setAttribute(n *html.Node, key, value string) {
	for i := range n.Attr {
		if n.Attr[i].Key == key {
			n.Attr[i].Val = value
		}
	}
}
