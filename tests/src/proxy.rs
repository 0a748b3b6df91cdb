//! A proxy between a store and its server that causes a planned fault.

use std::io;
use std::pin::pin;
use std::sync::Arc;
use std::sync::atomic::{AtomicU32, Ordering};

use tokio::io::{AsyncReadExt, AsyncWriteExt};
use tokio::net::tcp::{OwnedReadHalf, OwnedWriteHalf};
use tokio::net::{TcpListener, TcpStream};
use tokio::sync::Notify;

use crate::deadline::until;

/// Where the connection is cut.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Cut {
    /// The request does not arrive: the server rolls back.
    BeforeServer,
    /// The request is carried out, but its answer does not arrive.
    AfterServer,
}

/// Point of a transaction at which the fault occurs.
#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Moment {
    /// At the client's first packet, which contains its capabilities.
    Handshake,
    /// At the n-th statement of a transaction to be prepared, counted from 1.
    Prepare(u32),
    /// At the n-th statement of a transaction, counted from 1.
    Statement(u32),
    Commit,
    /// At a query with `ROW_COUNT()`.
    RowCount,
}

#[derive(Debug, Clone, Copy, PartialEq, Eq)]
pub enum Harm {
    Cut(Cut),
    /// The request does not arrive, and the connection ends with a reset, as in the failover of a proxy.
    Reset,
    /// The request is carried out, but no answer comes: the connection stays open.
    Silence,
    /// The server answers with this error, with its real effect on the transaction: an error that undoes a transaction (such
    /// as 1213) really rolls it back, and the session continues in autocommit; after any other the transaction stays open.
    Refused(u16),
    /// The client asks for the number of matched rows instead of changed ones.
    FoundRows,
    /// `ROW_COUNT()` gives 0.
    NoRowCount,
}

impl Harm {
    fn undoes(self) -> bool {
        matches!(self, Self::Refused(1213 | 1180 | 3101))
    }
}

#[derive(Debug)]
struct Plan {
    moment: Moment,
    harm: Harm,
    left: AtomicU32,
}

/// Forwards connections to one server, with the planned faults.
pub struct Proxy {
    pub port: u16,
    plan: Arc<Plan>,
    line: Arc<Line>,
}

/// All connections that are open.
#[derive(Debug, Default)]
struct Line {
    open: AtomicU32,
    asked: AtomicU32,
    is_to_end: Notify,
}

/// Length (3 bytes) and sequence number at the start of each packet.
const HEADER: usize = 4;
const COM_QUERY: u8 = 3;
const BEGIN: &[u8] = b"START TRANSACTION";
const COMMIT: &[u8] = b"COMMIT";
const END: &[u8] = b"ROLLBACK";
const ROW_COUNT: &[u8] = b"ROW_COUNT()";
/// Start of each of our statements.
const NAMED: &[u8] = b"/* ";
const COM_STMT_PREPARE: u8 = 0x16;
const COM_STMT_EXECUTE: u8 = 0x17;
/// A bit in the lowest byte of the client's capabilities.
const CLIENT_FOUND_ROWS: u8 = 2;
const ROLLBACK: &[u8] = b"\x09\0\0\0\x03ROLLBACK";

impl Proxy {
    /// Causes the fault in the next `times` transactions that reach this moment.
    pub async fn start(server: String, moment: Moment, harm: Harm, times: u32) -> Self {
        let listener = TcpListener::bind(("127.0.0.1", 0)).await.expect("a free loopback port");
        let port = listener.local_addr().expect("a bound listener has an address").port();
        let plan = Arc::new(Plan { moment, harm, left: AtomicU32::new(times) });
        let line = Arc::new(Line::default());
        let each = (plan.clone(), line.clone());
        tokio::spawn(async move {
            while let Ok((client, _)) = listener.accept().await {
                let server = server.clone();
                let (plan, line) = each.clone();
                line.open.fetch_add(1, Ordering::SeqCst);
                tokio::spawn(async move {
                    // A cut or closed connection ends its task, which the store sees as a network error.
                    let _ = carry(client, &server, &plan, &line).await;
                    line.open.fetch_sub(1, Ordering::SeqCst);
                });
            }
        });
        Self { port, plan, line }
    }

    /// Ends all connections, which must be idle, with a reset; returns when that is done.
    pub async fn reset_idle(&self) {
        self.line.is_to_end.notify_waiters();
        until("the end of all connections", async || (self.line.open.load(Ordering::SeqCst) == 0).then_some(())).await;
    }

    /// Round trips of the clients' transactions. Logins and the preparation of statements do not count, because a pause of a slow machine
    /// may cause a new connection.
    pub fn trips(&self) -> u32 {
        self.line.asked.load(Ordering::SeqCst)
    }

    /// Number of planned faults that have not occurred yet.
    pub fn left(&self) -> u32 {
        self.plan.left.load(Ordering::SeqCst)
    }
}

fn is_trip(command: &[u8]) -> bool {
    match command {
        [COM_QUERY, text @ ..] => !text.starts_with(b"SET SESSION") && !text.starts_with(b"SELECT @@"),
        [COM_STMT_EXECUTE, ..] => true,
        _ => false,
    }
}

async fn carry(client: TcpStream, server: &str, plan: &Plan, line: &Line) -> io::Result<()> {
    let server = TcpStream::connect(server).await?;
    client.set_nodelay(true)?;
    server.set_nodelay(true)?;
    let (mut from_client, mut to_client) = client.into_split();
    let (mut from_server, mut to_server) = server.into_split();
    // The answer to a lost COMMIT must not get through, so the two directions are forwarded alternately.
    let mut answer = vec![0; 64 * 1024];
    let mut ask = Packets::default();
    let mut statements = 0;
    let mut prepared = 0;
    let mut is_new = true;
    // Registered before the loop, so that a request to end during the forwarding of a packet takes effect after it.
    let mut ended = pin!(line.is_to_end.notified());
    ended.as_mut().enable();
    loop {
        tokio::select! {
            () = &mut ended => return to_client.as_ref().set_zero_linger(),
            read = from_server.read(&mut answer) => match read? {
                0 => return Ok(()),
                n => to_client.write_all(&answer[..n]).await?,
            },
            packet = ask.next(&mut from_client) => {
                let mut packet = packet?;
                let is_first = std::mem::replace(&mut is_new, false);
                if !is_first && is_trip(&packet[HEADER..]) {
                    line.asked.fetch_add(1, Ordering::SeqCst);
                }
                let is_here = match &packet[HEADER..] {
                    _ if is_first => plan.moment == Moment::Handshake,
                    command if plan.moment == Moment::RowCount => find_row_count(command).is_some(),
                    // The end of a transaction, alone or after other statements. The next statement belongs to another transaction.
                    [COM_QUERY, text @ ..] if text.ends_with(COMMIT) || text == END => {
                        statements = 0;
                        prepared = 0;
                        text != END && plan.moment == Moment::Commit
                    }
                    [COM_QUERY, text @ ..] if text == BEGIN => {
                        statements = 0;
                        prepared = 0;
                        false
                    }
                    // Sent as text, possibly after BEGIN.
                    [COM_QUERY, text @ ..] if text.starts_with(BEGIN) || text.starts_with(NAMED) => {
                        statements += 1;
                        plan.moment == Moment::Statement(statements)
                    }
                    [COM_STMT_PREPARE, ..] => {
                        prepared += 1;
                        plan.moment == Moment::Prepare(prepared)
                    }
                    [COM_STMT_EXECUTE, ..] => {
                        statements += 1;
                        plan.moment == Moment::Statement(statements)
                    }
                    _ => false,
                };
                if !(is_here && take_one(&plan.left)) {
                    to_server.write_all(&packet).await?;
                    continue;
                }
                match plan.harm {
                    Harm::Reset => return to_client.as_ref().set_zero_linger(),
                    Harm::Silence => {
                        to_server.write_all(&packet).await?;
                        // Waits until the client closes the connection.
                        return ask.next(&mut from_client).await.map(drop);
                    }
                    Harm::Cut(cut) => return lose(cut, &packet, &mut to_server, &mut from_server).await,
                    Harm::FoundRows => {
                        packet[HEADER] |= CLIENT_FOUND_ROWS;
                        to_server.write_all(&packet).await?;
                    }
                    Harm::NoRowCount => {
                        while let Some(start) = find_row_count(&packet) {
                            packet[start..start + ROW_COUNT.len()].fill(b'0');
                        }
                        to_server.write_all(&packet).await?;
                    }
                    Harm::Refused(code) => {
                        if plan.harm.undoes() {
                            // Nothing else is under way, so the next packet answers this one.
                            to_server.write_all(ROLLBACK).await?;
                            Packets::default().next(&mut from_server).await?;
                        }
                        to_client.write_all(&refusal(code, packet[HEADER - 1])).await?;
                    }
                }
            }
        }
    }
}

fn find_row_count(packet: &[u8]) -> Option<usize> {
    packet.windows(ROW_COUNT.len()).position(|bytes| bytes == ROW_COUNT)
}

/// The server's error packet in answer to the packet with this number.
fn refusal(code: u16, asked: u8) -> Vec<u8> {
    let state = if code == 1213 { "40001" } else { "HY000" };
    let text = format!("#{state}an error of a test");
    let mut packet = vec![text.len() as u8 + 3, 0, 0, asked.wrapping_add(1), 0xff];
    packet.extend(code.to_le_bytes());
    packet.extend(text.as_bytes());
    packet
}

async fn lose(cut: Cut, asked: &[u8], to_server: &mut OwnedWriteHalf, from_server: &mut OwnedReadHalf) -> io::Result<()> {
    if cut == Cut::AfterServer {
        to_server.write_all(asked).await?;
        if asked.ends_with(COMMIT) {
            // Several statements are answered one after another, and a server that cannot answer the first may not run the last.
            let mut answer = Packets::default();
            while !is_last(&answer.next(from_server).await?[HEADER..]) {}
        } else {
            // The first byte of the answer shows that the server has done it.
            from_server.read_u8().await?;
        }
    }
    Ok(())
}

/// Whether this is the server's answer to the last of several statements, which returns no rows.
fn is_last(packet: &[u8]) -> bool {
    const MORE_FOLLOWS: u8 = 8;
    let [0, counts @ ..] = packet else { return packet.first() == Some(&0xff) };
    // First the number of changed rows and the inserted id: the first byte of each gives its length. Then the status.
    let status = (0..2).try_fold(counts, |rest, _| {
        let length = match rest.first()? {
            0xfc => 3,
            0xfd => 4,
            0xfe => 9,
            _ => 1,
        };
        rest.get(length..)
    });
    status.and_then(<[u8]>::first).is_some_and(|status| status & MORE_FOLLOWS == 0)
}

fn take_one(left: &AtomicU32) -> bool {
    left.fetch_update(Ordering::SeqCst, Ordering::SeqCst, |left| left.checked_sub(1)).is_ok()
}

/// Splits a byte stream into packets. A waiting call may be dropped and repeated.
#[derive(Default)]
struct Packets {
    buffer: Vec<u8>,
}

impl Packets {
    async fn next(&mut self, from: &mut OwnedReadHalf) -> io::Result<Vec<u8>> {
        loop {
            if let Some(&[a, b, c, _]) = self.buffer.first_chunk::<HEADER>() {
                let whole = HEADER + usize::from(a) + (usize::from(b) << 8) + (usize::from(c) << 16);
                if self.buffer.len() >= whole {
                    let rest = self.buffer.split_off(whole);
                    return Ok(std::mem::replace(&mut self.buffer, rest));
                }
            }
            if from.read_buf(&mut self.buffer).await? == 0 {
                return Err(io::ErrorKind::UnexpectedEof.into());
            }
        }
    }
}
