// Command envtest starts the control plane of controller-runtime's envtest, stores an object and reads it
// back. TEST_ASSET_ETCD and TEST_ASSET_KUBE_APISERVER name the programs.
package main

import (
	"context"
	"errors"
	"fmt"
	"log"
	"time"

	corev1 "k8s.io/api/core/v1"
	metav1 "k8s.io/apimachinery/pkg/apis/meta/v1"
	"k8s.io/client-go/rest"
	"sigs.k8s.io/controller-runtime/pkg/client"
	"sigs.k8s.io/controller-runtime/pkg/envtest"
)

func main() {
	env := &envtest.Environment{ControlPlaneStartTimeout: 3 * time.Minute, ControlPlaneStopTimeout: 3 * time.Minute}
	cfg, err := env.Start()
	if err != nil {
		log.Fatal(err)
	}
	if err := errors.Join(store(context.Background(), cfg), env.Stop()); err != nil {
		log.Fatal(err)
	}
}

func store(ctx context.Context, cfg *rest.Config) error {
	c, err := client.New(cfg, client.Options{})
	if err != nil {
		return err
	}
	if err := c.Create(ctx, &corev1.Namespace{ObjectMeta: metav1.ObjectMeta{Name: "stored"}}); err != nil {
		return err
	}
	var read corev1.Namespace
	if err := c.Get(ctx, client.ObjectKey{Name: "stored"}, &read); err != nil {
		return err
	}
	fmt.Println(read.Name, read.Status.Phase)
	return nil
}
