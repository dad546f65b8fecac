name: NAME
image: registry.example.com/NAME:1
port: 8080
