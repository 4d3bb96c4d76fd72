package main

// This file implements the field option go_type (proto/parley/v1/options.proto), which is like gogoproto's casttype.
// protoc-gen-go has no such option, so its output is edited. The protobuf runtime needs no change, since it handles a
// field by its underlying type. TestNamedTypes in proto/parley/v1 checks that.

import (
	"bytes"
	"fmt"
	"go/ast"
	"go/format"
	"go/parser"
	"go/token"
	"os"
	"path/filepath"
	"strconv"
	"strings"

	"google.golang.org/protobuf/compiler/protogen"
)

// importPaths has the packages whose types go_type may name.
var importPaths = map[string]string{"param": "parley/internal/param", "plan": "parley/internal/plan", "time": "time"}

// applyGoTypes edits the generated code of a .proto file below dir.
func applyGoTypes(file *protogen.File, dir string) error {
	types := goTypes(file)
	if len(types) == 0 {
		return nil
	}
	name := filepath.Join(dir, file.GeneratedFilenamePrefix+".pb.go")
	positions := token.NewFileSet()
	code, err := parser.ParseFile(positions, name, nil, parser.ParseComments)
	if err != nil {
		return err
	}
	imports := code.Decls[0].(*ast.GenDecl)
	for member, expression := range memberTypes(code) {
		if goType, has := types[member]; has {
			scalarOf(expression).Name = goType
			pkg, _, _ := strings.Cut(goType, ".")
			if importPaths[pkg] == "" {
				return fmt.Errorf("%s has the go_type %s: add its package to importPaths", member, goType)
			}
			path := &ast.BasicLit{Kind: token.STRING, Value: strconv.Quote(importPaths[pkg]), ValuePos: imports.Lparen}
			imports.Specs = append(imports.Specs, &ast.ImportSpec{Path: path})
		}
	}
	var text bytes.Buffer
	if err := format.Node(&text, positions, code); err != nil { // it also sorts the imports, and drops repeated ones
		return err
	}
	return os.WriteFile(name, text.Bytes(), 0o644)
}

// goTypes returns the go_type of fields and of their getters, by names such as "Fence.Term" and "Fence.GetTerm".
func goTypes(file *protogen.File) map[string]string {
	types := map[string]string{}
	for _, message := range file.Messages {
		for _, field := range message.Fields {
			for option, value := range field.Desc.Options().ProtoReflect().Range {
				if option.FullName() == "parley.v1.go_type" {
					types[message.GoIdent.GoName+"."+field.GoName] = value.String()
					types[message.GoIdent.GoName+".Get"+field.GoName] = value.String()
				}
			}
		}
	}
	return types
}

// memberTypes returns the types of all struct fields and of the results of all getters, by names as in goTypes.
func memberTypes(code *ast.File) map[string]ast.Expr {
	members := map[string]ast.Expr{}
	for node := range ast.Preorder(code) {
		switch n := node.(type) {
		case *ast.TypeSpec:
			if structure, is := n.Type.(*ast.StructType); is {
				for _, field := range structure.Fields.List {
					members[n.Name.Name+"."+field.Names[0].Name] = field.Type
				}
			}
		case *ast.FuncDecl:
			if n.Recv != nil && strings.HasPrefix(n.Name.Name, "Get") {
				receiver := n.Recv.List[0].Type.(*ast.StarExpr).X.(*ast.Ident)
				members[receiver.Name+"."+n.Name.Name] = n.Type.Results.List[0].Type
			}
		}
	}
	return members
}

// scalarOf returns the part of a field's type that go_type replaces.
func scalarOf(expression ast.Expr) *ast.Ident {
	switch e := expression.(type) {
	case *ast.ArrayType:
		return e.Elt.(*ast.Ident)
	case *ast.MapType:
		return e.Key.(*ast.Ident)
	}
	return expression.(*ast.Ident)
}
