package ini

import (
	"fmt"
	"slices"
	"strings"
)

// checkClearText refuses a file that switches TLS on: this server has none, and the operator would
// wrongly rely on it. clear_text = true accepts unencrypted connections.
func (l *loader) checkClearText(cfg *Config, global *Section) {
	if l.bool(global, "clear_text") {
		return
	}
	l.checkEncryption(PlaceGlobal, global)
	for i := range cfg.Nodes {
		l.checkEncryption(PlaceNode, l.file.Section(cfg.Nodes[i].Name))
	}
}

func (l *loader) checkEncryption(place Place, s *Section) {
	for _, e := range s.Entries {
		// Those two say how connections are encrypted, not that they are. A misspelt
		// name counts: it was meant to do something.
		if !strings.HasPrefix(e.Key, "tls") || slices.Contains([]string{"tls_version", "tls_cipher_list"}, e.Key) {
			continue
		}
		if o := findOption(place, e.Key); o == nil || !matchesBehaviour(o, e.Value) {
			l.fail(e.Line, ExitConfig, fmt.Sprintf("%s in [%s] asks for encrypted connections, which this version doesn't have", e.Key, s.Name),
				"if everything may travel in clear text, add clear_text = true to [global]; else keep the ports in a tunnel, and say the same")
		}
	}
}
