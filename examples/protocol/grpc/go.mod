// A module of its own, since the program imports code that you generate. Run `go mod tidy` after that.
module example.com/app

go 1.27.0
