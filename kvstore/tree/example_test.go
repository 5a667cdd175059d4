package tree_test

import (
	"fmt"
	"log"

	"github.com/openvstorage/arakoon-go/core/disk/simdisk"
	"github.com/openvstorage/arakoon-go/kvstore/tree"
)

// sortedEdits implements Changes and Edits for a slice in ascending key order. It can be used once.
type sortedEdits []tree.Edit

func (s *sortedEdits) Cleared() []tree.Range { return nil }
func (s *sortedEdits) Edits() tree.Edits     { return s }
func (s *sortedEdits) Len() int              { return len(*s) }

func (s *sortedEdits) Next() (tree.Edit, bool) {
	if len(*s) == 0 {
		return tree.Edit{}, false
	}
	edit := (*s)[0]
	*s = (*s)[1:]
	return edit, true
}

// This example writes two keys in a checkpoint, and reads them with a cursor.
func Example() {
	t, err := tree.Create(simdisk.NewMem(0), "store.db", tree.Meta{}, tree.Options{})
	if err != nil {
		log.Fatal(err)
	}
	defer t.Close()

	changes := &sortedEdits{{Key: "apple", Value: []byte("green")}, {Key: "cherry", Value: []byte("red")}}
	checkpoint := t.Begin(tree.Meta{Applied: 7}, changes)
	for !checkpoint.Done() {
		if checkpoint.Run() != nil {
			break // Finish returns the error
		}
	}
	if err := t.Finish(checkpoint); err != nil {
		log.Fatal(err)
	}

	root := t.Root()
	defer root.Release()
	fmt.Println("checkpoint of instance", root.Meta().Applied)
	cursor := root.Cursor()
	for ok := cursor.First(); ok; ok = cursor.Next() {
		fmt.Printf("%s = %s\n", cursor.Key(), cursor.Value())
	}
	if err := cursor.Err(); err != nil {
		log.Fatal(err)
	}
	// Output:
	// checkpoint of instance 7
	// apple = green
	// cherry = red
}
