// Package kubeapi lets a job of the Helm chart look up and create objects in its own namespace. It
// authenticates with the pod's service account, and never changes an object that exists.
package kubeapi

import (
	"bytes"
	"context"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"os"
)

// Errors that correspond to responses of the API server.
var (
	ErrNotFound = errors.New("the object does not exist")
	ErrExists   = errors.New("the object already exists")
)

// accountDir is the directory in which the kubelet provides the service account.
const accountDir = "/var/run/secrets/kubernetes.io/serviceaccount/"

// Find returns nil if the object exists, and ErrNotFound if it does not. resource is a plural such as
// "configmaps".
func Find(ctx context.Context, resource, name string) error {
	return request(ctx, http.MethodGet, resource+"/"+name, nil)
}

// Create creates a Secret or an empty ConfigMap. Of several callers with the same name, all but one get
// ErrExists.
func Create(ctx context.Context, resource, name string, data map[string][]byte) error {
	body, err := json.Marshal(map[string]any{"metadata": map[string]string{"name": name}, "data": data})
	if err != nil {
		return err
	}
	return request(ctx, http.MethodPost, resource, body)
}

func request(ctx context.Context, method, path string, body []byte) error {
	token, tokenErr := os.ReadFile(accountDir + "token")
	namespace, namespaceErr := os.ReadFile(accountDir + "namespace")
	ca, caErr := os.ReadFile(accountDir + "ca.crt")
	if err := errors.Join(tokenErr, namespaceErr, caErr); err != nil {
		return fmt.Errorf("this command runs only in a pod with a service account: %w", err)
	}
	server := net.JoinHostPort(os.Getenv("KUBERNETES_SERVICE_HOST"), os.Getenv("KUBERNETES_SERVICE_PORT"))
	url := fmt.Sprintf("https://%s/api/v1/namespaces/%s/%s", server, namespace, path)
	req, err := http.NewRequestWithContext(ctx, method, url, bytes.NewReader(body))
	if err != nil {
		return err
	}
	req.Header = http.Header{"Authorization": {"Bearer " + string(token)}, "Content-Type": {"application/json"}}
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(ca)
	client := http.Client{Transport: &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}, DisableKeepAlives: true}}
	resp, err := client.Do(req)
	if err != nil {
		return fmt.Errorf("%w. Next: allow this pod to connect to the Kubernetes API server", err)
	}
	defer func() { _ = resp.Body.Close() }()
	switch resp.StatusCode {
	case http.StatusOK, http.StatusCreated:
		return nil
	case http.StatusNotFound:
		return ErrNotFound
	case http.StatusConflict:
		return ErrExists
	}
	reason, _ := io.ReadAll(io.LimitReader(resp.Body, 4096)) // the status suffices if the body is lost
	return fmt.Errorf("%s %s: %s: %s", method, url, resp.Status, reason)
}
