package peer

import (
	"crypto/sha256"

	"github.com/openvstorage/arakoon-go/realnet/peer/handshake"
)

// program returns the hash that this node announces to a dialler.
func (t *Transport) program() handshake.TokenHash {
	if t.cfg.ProgramToken == "" {
		return handshake.TokenHash{}
	}
	return sha256.Sum256([]byte(t.cfg.ProgramToken))
}

// NodeOfProgram returns the name of the node whose Config.ProgramToken is token. It returns "" unless that is this node
// or an expected peer.
//
// Only the hash of a token passes between nodes, and only a hash from a dialled connection counts. Anyone may connect
// to the messaging port, but announcing a hash requires taking the place of the node. A token therefore gives no more
// power than its node has, and is worthless once the node has restarted or was removed.
func (t *Transport) NodeOfProgram(token string) string {
	hash := handshake.TokenHash(sha256.Sum256([]byte(token)))
	if hash == t.program() {
		return t.cfg.Name
	}
	for _, p := range t.Peers() {
		if p.Expected() && p.announcedProgram() == hash {
			return p.name
		}
	}
	return ""
}

func (p *Peer) announcedProgram() handshake.TokenHash {
	p.mu.Lock()
	defer p.mu.Unlock()
	return p.program
}
