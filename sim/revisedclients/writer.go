package revisedclients

import (
	"github.com/openvstorage/arakoon-go/core"
	"github.com/openvstorage/arakoon-go/kvstore/revised"
)

// maxAnswerBytes is more than any answer has.
const maxAnswerBytes = 1 << 20

// write asks any node a question, and sends an update.
func (c *client) write() {
	p, query := c.anyProcess(), c.Query()
	c.read(p, func(r revised.Reader, at core.Instance) {
		c.Counts.Queries++
		c.report(p.node, c.truth.Answered(at, query, revised.Query(r, query, maxAnswerBytes)))
	})
	c.update(c.Update(), func(revised.Result) {})
}
