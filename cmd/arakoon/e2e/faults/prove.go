package faults

import (
	"context"
	"encoding/json"
	"fmt"
)

// prove kills all nodes, which are idle. The disks of one datacentre must then prove the
// content that the clients have read last.
func (t *torture) prove(ctx context.Context, datacentre string) error {
	page, err := t.cluster.Status(ctx, t.cluster.Names()[0])
	if err != nil {
		return err
	}
	for _, name := range t.cluster.Names() {
		if err := t.cluster.Kill(name); err != nil {
			return err
		}
	}
	out, err := t.command(ctx, "cluster", "prove", datacentre, "-o", "json")
	if err != nil {
		return err
	}
	var proof struct {
		Complete bool
		Through  struct {
			Digest string `json:"content_digest"`
		}
	}
	if json.Unmarshal(out, &proof) != nil || !proof.Complete || proof.Through.Digest != page.ContentDigest {
		return fmt.Errorf("datacentre %s should prove the content %s, and says %s", datacentre, page.ContentDigest, out)
	}
	t.print("cluster prove %s: complete", datacentre)
	return nil
}
