package etcdflags

import (
	"fmt"
	"maps"
	"os"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// securitySections holds the prefix of the flags that each section for TLS sets.
var securitySections = map[string]string{"client-transport-security": "", "peer-transport-security": "peer-"}

// securityKeys maps the keys of those sections to their flags, without the prefix.
var securityKeys = map[string]string{
	"cert-file": "cert-file", "key-file": "key-file", "trusted-ca-file": "trusted-ca-file", "auto-tls": "auto-tls",
	"client-cert-file": "client-cert-file", "client-key-file": "client-key-file", "client-cert-auth": "client-cert-auth",
	"allowed-cn": "cert-allowed-cn", "allowed-hostname": "cert-allowed-hostname",
	"skip-client-san-verification": "skip-client-san-verification",
}

// readFile returns the settings in a YAML file of etcd, whose keys are mostly the names of flags.
func readFile(path string) (*settings, error) {
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, err
	}
	var document yaml.Node
	var keys map[string]yaml.Node
	if err = yaml.Unmarshal(text, &document); err == nil {
		normalize(&document)
		err = document.Decode(&keys)
	}
	if err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	if len(keys) == 0 { // a file that was cut off must not start an empty node with the defaults
		return nil, fmt.Errorf("%s is empty", path)
	}
	s := newSettings()
	for _, key := range slices.Sorted(maps.Keys(keys)) {
		prefix, isSection := securitySections[key]
		var section map[string]yaml.Node
		node := keys[key]
		switch {
		case isSection || key == "discovery-config":
			err = node.Decode(&section)
		case slices.Contains(slices.Collect(maps.Values(securityKeys)), strings.TrimPrefix(key, "peer-")):
			// etcd reads such a key only in its section. Applying it here could lock out the present clients.
			s.warn("the key %s in %s has no effect outside the sections for TLS", key, path)
		default:
			err = s.setFromFile(key, key, &node)
		}
		for _, inner := range slices.Sorted(maps.Keys(section)) {
			name := inner
			if isSection {
				name = securityFlag(prefix, inner)
			}
			if err == nil {
				err = s.setFromFile(name, key+"."+inner, new(section[inner]))
			}
		}
		if err != nil {
			return nil, fmt.Errorf("%s:%d: %s: %w", path, node.Line, key, err)
		}
	}
	return s, nil
}

// normalize makes the keys below node lower case, and keeps only the last value of a repeated key, as etcd does. A
// restriction such as "trusted-CA-file" would otherwise be ignored.
func normalize(node *yaml.Node) {
	for _, child := range node.Content {
		normalize(child)
	}
	if node.Kind != yaml.MappingNode {
		return
	}
	seen := map[string]bool{}
	for i := len(node.Content) - 2; i >= 0; i -= 2 {
		key := node.Content[i]
		key.Value = strings.ToLower(key.Value)
		if seen[key.Value] {
			node.Content = slices.Delete(node.Content, i, i+2)
		}
		seen[key.Value] = true
	}
}

// securityFlag returns the name of the flag for a key in a section for TLS, or "" if there is none.
func securityFlag(prefix, key string) string {
	name, known := securityKeys[key]
	switch {
	case !known:
		return ""
	case prefix == "" && strings.HasPrefix(key, "allowed-"):
		return "client-" + name
	default:
		return prefix + name
	}
}

// setFromFile sets the named flag to the value of a key. A list becomes a comma-separated value.
func (s *settings) setFromFile(name, key string, node *yaml.Node) error {
	f := s.flags.Lookup(name)
	if node.Alias != nil {
		node = node.Alias
	}
	var values []string
	var err error
	switch {
	case node.ShortTag() == "!!null":
		return nil
	case f == nil || name == "config-file" || name == "version":
		s.warn("the key %s is unknown and has no effect", key)
		return nil
	case f.DefValue == "true" || f.DefValue == "false":
		var on bool
		err = node.Decode(&on) // also accepts yes and no
		values = []string{strconv.FormatBool(on)}
	case node.Kind == yaml.SequenceNode:
		err = node.Decode(&values)
		s.lists[name] = values
	case node.ShortTag() == "!!float" && strings.Contains(node.Value, "e+"): // Helm prints large integers like this
		var number float64
		err = node.Decode(&number)
		values = []string{strconv.FormatFloat(number, 'f', -1, 64)}
	default:
		values = make([]string, 1)
		err = node.Decode(&values[0])
	}
	if err != nil {
		return err
	}
	if strings.HasSuffix(name, "watch-progress-notify-interval") && node.ShortTag() == "!!int" {
		values[0] += "ns"
	}
	return s.flags.Set(f.Name, strings.Join(values, ","))
}
