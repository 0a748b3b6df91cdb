//! A program on this machine that receives events, with a fault for each. Its clock moves only when it is slow, or when a test waits.

use std::collections::BTreeMap;
use std::sync::{Arc, Mutex, MutexGuard};
use std::time::{Duration, Instant};

use adapters::config::NotifyConfig;
use notify::{Clock, Notifier};
use tokio::io::{AsyncBufReadExt, AsyncReadExt, AsyncWriteExt, BufReader};
use tokio::net::{TcpListener, TcpSocket, TcpStream};
use tokio::sync::Notify;

#[derive(Debug, Clone, Copy)]
pub enum Fault {
    Status(u16),
    /// 503 with `Retry-After: 1`.
    AsksToWait,
    ClosesConnection,
    /// It accepts the event after this many seconds.
    Slow(u64),
    /// 502 after this many seconds.
    FailsAfter(u64),
}

#[derive(Clone)]
pub struct Program {
    pub url: String,
    start: Instant,
    state: Arc<Mutex<State>>,
    timed_out: Arc<Notify>,
}

#[derive(Default)]
struct State {
    /// Holds the port until the program listens.
    socket: Option<TcpSocket>,
    /// By the start of an event's id.
    faults: BTreeMap<String, Fault>,
    passed: Duration,
    /// The time limit of the running calls.
    limit: Duration,
    open_calls: usize,
    /// The open calls that will get no answer.
    hanging_calls: usize,
    open_calls_max: usize,
    calls: Vec<String>,
    accepted: Vec<String>,
}

impl Clock for Program {
    fn now(&self) -> Instant {
        self.start + self.state().passed
    }

    async fn sleep_until(&self, end: Instant) {
        let mut state = self.state();
        state.passed = state.passed.max(end - self.start);
    }

    fn time_out(&self, limit: Duration) -> impl Future<Output = ()> + Send {
        let mut state = self.state();
        state.limit = limit;
        state.open_calls += 1;
        state.open_calls_max = state.open_calls_max.max(state.open_calls);
        drop(state);

        let call = OpenCall(self);
        let timed_out = self.timed_out.notified();
        async move {
            timed_out.await;
            drop(call);
        }
    }
}

struct OpenCall<'p>(&'p Program);

impl Drop for OpenCall<'_> {
    fn drop(&mut self) {
        self.0.state().open_calls -= 1;
        self.0.end_hanging_calls();
    }
}

impl Program {
    /// Its port refuses connections until [`listen`](Self::listen).
    pub fn stopped() -> Self {
        let socket = TcpSocket::new_v4().expect("a socket");
        socket.bind(([127, 0, 0, 1], 0).into()).expect("a port");
        let url = format!("http://{}/", socket.local_addr().expect("its address"));

        let state = State { socket: Some(socket), ..State::default() };
        Self { url, start: Instant::now(), state: Arc::new(Mutex::new(state)), timed_out: Arc::default() }
    }

    /// A program that has this fault for each event whose id begins with `ids`.
    pub fn failing(ids: &str, fault: Fault) -> Self {
        let program = Self::stopped();
        program.fail(ids, fault);
        program.listen();
        program
    }

    pub fn listen(&self) {
        let socket = self.state().socket.take().expect("it does not listen yet");
        tokio::spawn(self.clone().serve(socket.listen(64).expect("it can listen")));
    }

    pub fn fail(&self, ids: &str, fault: Fault) {
        self.state().faults.insert(ids.to_owned(), fault);
    }

    pub fn repair(&self, ids: &str) {
        self.state().faults.remove(ids);
    }

    pub fn notifier(&self) -> Notifier<Self> {
        let settings = [("EVENTS_URL", self.url.as_str()), ("EVENTS_SIGNING_KEY", super::NEW_KEY)];
        let config = NotifyConfig::of_program(&|name| settings.iter().find(|(key, _)| *key == name).map(|(_, value)| (*value).to_owned()));
        Notifier::one_of(1, config.expect("valid"), self.clone()).expect("a client")
    }

    pub fn seconds(&self) -> u64 {
        self.state().passed.as_secs()
    }

    /// The id of each call since the last use of this function.
    pub fn take_calls(&self) -> Vec<String> {
        std::mem::take(&mut self.state().calls)
    }

    pub fn accepted(&self) -> Vec<String> {
        self.state().accepted.clone()
    }

    /// The most calls that were open together.
    pub fn open_calls_max(&self) -> usize {
        self.state().open_calls_max
    }

    /// Calls that run side by side reach their limit together, after all others have ended.
    fn end_hanging_calls(&self) {
        let mut state = self.state();
        if state.hanging_calls > 0 && state.hanging_calls == state.open_calls {
            let limit = state.limit;
            state.passed += limit;
            state.hanging_calls = 0;
            self.timed_out.notify_waiters();
        }
    }

    fn state(&self) -> MutexGuard<'_, State> {
        self.state.lock().expect("no test panics while it holds this")
    }

    async fn serve(self, listener: TcpListener) {
        while let Ok((stream, _)) = listener.accept().await {
            tokio::spawn(self.clone().answer(BufReader::new(stream)));
        }
    }

    async fn answer(self, mut stream: BufReader<TcpStream>) {
        let id = read_call(&mut stream).await;

        let (status, more_headers) = match self.note_call(&id) {
            None => (200, ""),
            Some(Fault::Status(status)) => (status, ""),
            Some(Fault::AsksToWait) => (503, "retry-after: 1\r\n"),
            Some(Fault::ClosesConnection) => return,
            Some(Fault::FailsAfter(seconds)) => {
                self.state().passed += Duration::from_secs(seconds);
                (502, "")
            }
            Some(Fault::Slow(_)) => {
                self.state().hanging_calls += 1;
                self.end_hanging_calls();
                // Returns when Muster has closed the connection.
                let _ = stream.read_u8().await;
                return;
            }
        };
        let answer = format!("HTTP/1.1 {status} Answer\r\n{more_headers}connection: close\r\ncontent-length: 0\r\n\r\n");
        stream.write_all(answer.as_bytes()).await.expect("Muster waits for the answer");
    }

    /// Returns the fault that Muster sees. A slow answer within the limit is none.
    fn note_call(&self, id: &str) -> Option<Fault> {
        let mut state = self.state();
        state.calls.push(id.to_owned());
        let mut fault = state.faults.iter().find(|(ids, _)| id.starts_with(*ids)).map(|(_, fault)| *fault);

        if let Some(Fault::Slow(seconds)) = fault {
            let needed = Duration::from_secs(seconds);
            if needed < state.limit {
                state.passed += needed;
                fault = None;
            }
        }
        if fault.is_none() {
            state.accepted.push(id.to_owned());
        }
        fault
    }
}

/// Reads a whole call, and returns the id of its event.
async fn read_call(stream: &mut BufReader<TcpStream>) -> String {
    let mut headers = BTreeMap::new();
    loop {
        let mut line = String::new();
        stream.read_line(&mut line).await.expect("a line");
        if line.trim().is_empty() {
            break;
        }
        if let Some((name, value)) = line.trim().split_once(": ") {
            headers.insert(name.to_owned(), value.to_owned());
        }
    }

    let mut body = vec![0; headers["content-length"].parse().expect("a number")];
    stream.read_exact(&mut body).await.expect("the body");
    headers["idempotency-key"].clone()
}
