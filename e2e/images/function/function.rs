//! A container function with the standard library alone. Its input is `echo TEXT`, `random`, `sleep`, `from HOST`, or a
//! symbol, whose price it gets from the host in `PRICES`. `OFFSET` makes that price wrong.

use std::env::var;
use std::io::{BufRead, BufReader, Error, Read, Result, Write};
use std::net::{TcpListener, TcpStream};

fn main() -> Result<()> {
    for peer in TcpListener::bind("0.0.0.0:8080")?.incoming().flatten() {
        std::thread::spawn(move || serve(peer));
    }
    Ok(())
}

fn serve(peer: TcpStream) -> Result<()> {
    let (mut reader, mut length, mut line) = (BufReader::new(peer), 0, String::new());
    while reader.read_line(&mut line)? > 2 {
        let stated = line.to_lowercase().strip_prefix("content-length:").and_then(|rest| rest.trim().parse().ok());
        length = stated.unwrap_or(length);
        line.clear();
    }
    let mut input = vec![0; length];
    reader.read_exact(&mut input)?;
    let (status, body) = match run(&String::from_utf8_lossy(&input)) {
        Ok(output) => ("200 OK", output),
        Err(error) => ("400 Bad Request", error.to_string().into_bytes()),
    };
    let head = format!("HTTP/1.1 {status}\r\nContent-Length: {}\r\nConnection: close\r\n\r\n", body.len());
    reader.get_mut().write_all(&[head.as_bytes(), &body].concat())
}

fn run(input: &str) -> Result<Vec<u8>> {
    match input.split_once(' ').unwrap_or((input, "")) {
        ("echo", text) => Ok(text.into()),
        ("random", _) => std::fs::read("/proc/sys/kernel/random/uuid"),
        ("sleep", _) => loop {
            std::thread::park();
        },
        ("from", host) => price(host, "ETH"),
        (symbol, _) => price(&var("PRICES").unwrap_or_default(), symbol),
    }
}

/// As Solidity encodes it.
fn price(host: &str, symbol: &str) -> Result<Vec<u8>> {
    let proxy = var("HTTP_PROXY").map_err(Error::other)?;
    let (mut server, mut answer) = (TcpStream::connect(proxy.trim_start_matches("http://"))?, String::new());
    write!(server, "GET http://{host}/{symbol} HTTP/1.1\r\nHost: {host}\r\nConnection: close\r\n\r\n")?;
    server.read_to_string(&mut answer)?;
    let price = answer.rsplit("\r\n").next().and_then(|body| body.parse::<u128>().ok());
    let price = price.ok_or_else(|| Error::other(format!("no price: {}", answer.lines().next().unwrap_or_default())))?;
    let offset: u128 = var("OFFSET").ok().and_then(|text| text.parse().ok()).unwrap_or(0);
    Ok([[0; 16], (price + offset).to_be_bytes()].concat())
}
