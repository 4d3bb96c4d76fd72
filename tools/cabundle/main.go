// Command cabundle prints the public certificate authorities that the container image trusts, in PEM. They are those of
// Mozilla's root store, at the version in go.mod. The bundle of the machine that builds the image would differ from
// machine to machine, and may have private authorities.
package main

import (
	"encoding/pem"
	"log"
	"os"

	"golang.org/x/crypto/x509roots/fallback/bundle"
)

func main() {
	for root := range bundle.Roots() {
		if root.Constraint != nil { // Mozilla distrusts its newer certificates, which PEM cannot express
			continue
		}
		err := pem.Encode(os.Stdout, &pem.Block{Type: "CERTIFICATE", Bytes: root.Certificate})
		if err != nil {
			log.Fatal(err)
		}
	}
}
