//! A proxy between clients and the database that delays each trip.

use std::io::{self, Read, Write};
use std::net::{Shutdown, TcpListener, TcpStream};
use std::sync::Arc;
use std::sync::atomic::{AtomicBool, Ordering};
use std::thread;
use std::time::Duration;

use anyhow::{Context, Result};

/// Forwards connections to `server`, and delays each request by `delay`; returns its own port. It uses threads,
/// because they sleep with a precision of a tenth of a millisecond.
pub fn start(server: String, delay: Duration) -> Result<u16> {
    let listener = TcpListener::bind(("127.0.0.1", 0)).context("there is no free loopback port")?;
    let port = listener.local_addr()?.port();
    thread::spawn(move || {
        for client in listener.incoming().flatten() {
            if let Err(why) = forward(client, &server, delay) {
                eprintln!("a connection was not forwarded: {why}");
            }
        }
    });
    Ok(port)
}

fn forward(client: TcpStream, server: &str, delay: Duration) -> io::Result<()> {
    let server = TcpStream::connect(server)?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    // A request may come in several parts, and is delayed once.
    let is_answered = Arc::new(AtomicBool::new(true));
    let from_client = client.try_clone()?;
    let to_client = client;
    let from_server = server.try_clone()?;
    let to_server = server;
    let is_next = Arc::clone(&is_answered);
    thread::spawn(move || {
        carry(from_client, to_server, || {
            if is_next.swap(false, Ordering::SeqCst) {
                thread::sleep(delay)
            }
        })
    });
    thread::spawn(move || carry(from_server, to_client, || is_answered.store(true, Ordering::SeqCst)));
    Ok(())
}

/// Runs until either side closes.
fn carry(mut from: TcpStream, mut to: TcpStream, before: impl Fn()) {
    let mut buffer = vec![0; 64 * 1024];
    while let Ok(bytes @ 1..) = from.read(&mut buffer) {
        before();
        if to.write_all(&buffer[..bytes]).is_err() {
            break;
        }
    }
    let _ = to.shutdown(Shutdown::Both);
    let _ = from.shutdown(Shutdown::Both);
}
