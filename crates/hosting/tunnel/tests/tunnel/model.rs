//! Random operations on streams, compared with a model: each stream is two queues of bytes, one per direction.

use std::collections::VecDeque;

use proptest::prelude::*;
use tokio::io::{AsyncReadExt as _, AsyncWriteExt as _};
use tokio::net::{TcpListener, TcpStream};

use crate::common::{Pair, TEST_TIMEOUT, limits, local};

/// Maximum number of open streams.
const MAX_STREAMS: usize = 4;
/// Maximum of unread bytes per direction. They fit into the buffers on the way, so that no write blocks.
const MAX_UNREAD: usize = 48 * 1024;

/// The end of a stream that acts.
#[derive(Debug, Clone, Copy)]
enum Side {
    Visitor,
    Service,
}

#[derive(Debug, Clone)]
enum Operation {
    Open,
    Write(usize, Side, usize),
    Read(usize, Side, usize),
    Finish(usize, Side),
    Break(usize, Side),
}

/// One direction: bytes that were written and not read yet, and whether the writer has finished.
#[derive(Default)]
struct Queue {
    bytes: VecDeque<u8>,
    finished: bool,
}

/// Both ends of a stream, and its model.
struct Stream {
    visitor: TcpStream,
    service: TcpStream,
    /// To the service, to the visitor.
    queues: [Queue; 2],
}

impl Stream {
    fn end(&mut self, side: Side) -> (&mut TcpStream, &mut Queue) {
        let [to_service, to_visitor] = &mut self.queues;
        match side {
            Side::Visitor => (&mut self.visitor, to_service),
            Side::Service => (&mut self.service, to_visitor),
        }
    }

    /// The end that reads, and the queue that it reads from.
    fn reader(&mut self, side: Side) -> (&mut TcpStream, &mut Queue) {
        let [to_service, to_visitor] = &mut self.queues;
        match side {
            Side::Visitor => (&mut self.visitor, to_visitor),
            Side::Service => (&mut self.service, to_service),
        }
    }

    async fn write(&mut self, side: Side, length: usize) {
        let (end, queue) = self.end(side);
        if queue.finished {
            return;
        }
        let length = length.min(MAX_UNREAD - queue.bytes.len());
        let data: Vec<u8> = (0..length).map(|_| rand::random()).collect();
        end.write_all(&data).await.unwrap();
        queue.bytes.extend(data);
    }

    async fn read(&mut self, side: Side, most: usize) {
        let (end, queue) = self.reader(side);
        let length = most.min(queue.bytes.len());
        let mut data = vec![0; length];
        end.read_exact(&mut data).await.unwrap();
        assert!(
            data.iter().eq(queue.bytes.drain(..length).collect::<Vec<_>>().iter()),
            "other bytes than were sent"
        );
        if queue.finished && queue.bytes.is_empty() {
            assert_eq!(end.read(&mut [0; 1]).await.unwrap(), 0, "more than was sent");
        }
    }

    async fn finish(&mut self, side: Side) {
        let (end, queue) = self.end(side);
        if !queue.finished {
            end.shutdown().await.unwrap();
            queue.finished = true;
        }
    }

    /// One end aborts. The other must see an error and not a normal end, unless all data was already sent.
    async fn break_off(self, side: Side) {
        let Self { visitor, service, queues: [to_service, to_visitor] } = self;
        let (breaks, mut stays, queue) = match side {
            Side::Visitor => (visitor, service, to_service),
            Side::Service => (service, visitor, to_visitor),
        };
        breaks.set_zero_linger().unwrap();
        drop(breaks);
        let mut rest = Vec::new();
        let read = stays.read_to_end(&mut rest).await;
        let sent: Vec<u8> = queue.bytes.into();
        assert!(sent.starts_with(&rest), "bytes that nobody sent");
        if !queue.finished {
            assert!(read.is_err(), "a break looks like an end after {} of {} bytes", rest.len(), sent.len());
        }
    }
}

fn side() -> impl Strategy<Value = Side> {
    prop_oneof![Just(Side::Visitor), Just(Side::Service)]
}

fn operation() -> impl Strategy<Value = Operation> {
    let which = 0..MAX_STREAMS;
    prop_oneof![
        2 => Just(Operation::Open),
        6 => (which.clone(), side(), 1..20_000usize).prop_map(|(n, side, length)| Operation::Write(n, side, length)),
        6 => (which.clone(), side(), 1..40_000usize).prop_map(|(n, side, length)| Operation::Read(n, side, length)),
        2 => (which.clone(), side()).prop_map(|(n, side)| Operation::Finish(n, side)),
        1 => (which, side()).prop_map(|(n, side)| Operation::Break(n, side)),
    ]
}

async fn run_operations(operations: Vec<Operation>) {
    let listener = TcpListener::bind(local()).await.unwrap();
    let pair = Pair::new(listener.local_addr().unwrap(), limits()).await;
    let port = pair.expose("any").await;
    let mut streams: Vec<Stream> = Vec::new();
    for operation in operations {
        match operation {
            Operation::Open if streams.len() < MAX_STREAMS => {
                let visitor = TcpStream::connect(port.address()).await.unwrap();
                let (service, _) = listener.accept().await.unwrap();
                streams.push(Stream { visitor, service, queues: Default::default() });
            }
            Operation::Open => {}
            Operation::Write(n, side, length) => {
                if let Some(stream) = streams.get_mut(n) {
                    stream.write(side, length).await;
                }
            }
            Operation::Read(n, side, most) => {
                if let Some(stream) = streams.get_mut(n) {
                    stream.read(side, most).await;
                }
            }
            Operation::Finish(n, side) => {
                if let Some(stream) = streams.get_mut(n) {
                    stream.finish(side).await;
                }
            }
            Operation::Break(n, side) if n < streams.len() => streams.swap_remove(n).break_off(side).await,
            Operation::Break(..) => {}
        }
    }
    // Finishes the remaining streams and reads all of their data.
    for mut stream in streams {
        for side in [Side::Visitor, Side::Service] {
            stream.finish(side).await;
        }
        for side in [Side::Visitor, Side::Service] {
            stream.read(side, usize::MAX).await;
        }
    }
}

proptest! {
    #![proptest_config(ProptestConfig { cases: 128, max_shrink_iters: 64, ..ProptestConfig::default() })]

    #[test]
    fn streams_do_what_a_model_does(operations in prop::collection::vec(operation(), 1..80)) {
        let runtime = tokio::runtime::Builder::new_multi_thread().worker_threads(2).enable_all().build().unwrap();
        runtime.block_on(async {
            tokio::time::timeout(3 * TEST_TIMEOUT, run_operations(operations)).await.expect("a stream hangs");
        });
    }
}
