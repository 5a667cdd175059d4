//go:build e2e

package kubernetes

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"strings"
	"time"
)

// object holds the fields of Kubernetes objects and lists that the tests read.
type object struct {
	Metadata metadata
	Items    []object
	// Data is the content of a ConfigMap or Secret. The values of a Secret are in base64.
	Data map[string]string
	Spec struct {
		NodeName string // of a Pod

		// These are the fields of a Lease.
		HolderIdentity   string
		LeaseTransitions int
		RenewTime        time.Time
	}
	// Code is the HTTP status in an event of type ERROR.
	Code int
}

type metadata struct {
	Namespace string
	Name      string
	UID       string
	// ResourceVersion is the store's revision at which the object was last written.
	ResourceVersion int64 `json:",string"`
}

// The types of watch events.
const (
	added    = "ADDED"
	modified = "MODIFIED"
	deleted  = "DELETED"
)

var (
	errNotFound = errors.New("not found")
	// errBusy means that the request should be repeated, usually because a cache is being filled.
	errBusy = errors.New("too many requests")
	// errExpired means that an API server no longer has the events that a watch asks for.
	errExpired = errors.New("the resourceVersion of the watch has expired")
)

// api is a client of one API server. It is safe for concurrent use.
type api struct {
	url    string
	client *http.Client
}

func (a api) send(ctx context.Context, method, path, accept, body string) (io.ReadCloser, error) {
	request, err := http.NewRequestWithContext(ctx, method, a.url+path, strings.NewReader(body))
	if err != nil {
		return nil, err
	}
	request.Header.Set("Content-Type", "application/json")
	request.Header.Set("Accept", accept)
	response, err := a.client.Do(request)
	if err != nil {
		return nil, err
	}
	if response.StatusCode < http.StatusMultipleChoices {
		return response.Body, nil
	}
	defer func() { _ = response.Body.Close() }()
	switch response.StatusCode {
	case http.StatusNotFound:
		return nil, fmt.Errorf("%s %s: %w", method, path, errNotFound)
	case http.StatusTooManyRequests:
		return nil, fmt.Errorf("%s %s: %w", method, path, errBusy)
	}
	text, _ := io.ReadAll(response.Body) // the status alone is a sufficient error
	return nil, fmt.Errorf("%s %s: %s: %s", method, path, response.Status, text)
}

// exchange sends a request and decodes the response into result, unless result is nil.
func (a api) exchange(ctx context.Context, method, path, accept, body string, result any) error {
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	response, err := a.send(ctx, method, path, accept, body)
	if err != nil {
		return err
	}
	defer func() { _ = response.Close() }()
	if result == nil {
		_, err := io.Copy(io.Discard, response)
		return err
	}
	return json.NewDecoder(response).Decode(result)
}

func (a api) call(ctx context.Context, method, path, body string, result any) error {
	return a.exchange(ctx, method, path, "application/json", body, result)
}

func (a api) create(ctx context.Context, path, body string) error {
	return a.call(ctx, http.MethodPost, path, body, nil)
}

// get returns an object or a list. The API server reads a single object from the store, and may
// serve a list from its cache.
func (a api) get(ctx context.Context, path string) (o object, err error) {
	err = a.call(ctx, http.MethodGet, path, "", &o)
	return o, err
}

// getMetadata is like get for a single object, but transfers only its metadata.
func (a api) getMetadata(ctx context.Context, path string) (metadata, error) {
	var o object
	err := a.exchange(ctx, http.MethodGet, path, "application/json;as=PartialObjectMetadata;g=meta.k8s.io;v=v1", "", &o)
	return o.Metadata, err
}

// listMetadata is like get for a list, but transfers only the metadata of its items.
func (a api) listMetadata(ctx context.Context, path string) ([]object, error) {
	var list object
	err := a.exchange(ctx, http.MethodGet, path, "application/json;as=PartialObjectMetadataList;g=meta.k8s.io;v=v1", "", &list)
	return list.Items, err
}

// watch passes the events after a resourceVersion to handle, until handle returns false. Version 0
// begins with an event for each object in the API server's cache. The error is io.EOF if the server
// has ended the watch.
func (a api) watch(ctx context.Context, path string, version int64, handle func(eventType string, o object) bool) error {
	body, err := a.send(ctx, http.MethodGet, fmt.Sprintf("%s?watch=1&resourceVersion=%d", path, version), "application/json", "")
	if err != nil {
		return err
	}
	defer func() { _ = body.Close() }()
	decoder := json.NewDecoder(body)
	for {
		var event struct {
			Type   string
			Object object
		}
		if err := decoder.Decode(&event); err != nil {
			return err
		}
		switch {
		case event.Type == "ERROR" && event.Object.Code == http.StatusGone:
			return errExpired
		case event.Type == "ERROR":
			return fmt.Errorf("the watch of %s failed with status %d", path, event.Object.Code)
		case !handle(event.Type, event.Object):
			return nil
		}
	}
}

// named returns an object that has only a name.
func named(name string) string { return fmt.Sprintf(`{"metadata": {"name": %q}}`, name) }
