//! Uploads, and proofs of storage.

use bytes::Bytes;
use iono_runner_api::{CHUNK_BYTES, Engine, File};

use crate::harness::{Node, assert_refused, describe};

#[tokio::test]
async fn an_upload_is_checked_and_resumes_after_a_kill() {
    let content = Bytes::from_iter((0..CHUNK_BYTES + 10).map(|index| (index % 251) as u8));
    let file = describe(&content);
    let first = content.slice(..CHUNK_BYTES);
    let rest = content.slice(CHUNK_BYTES..);
    let half = CHUNK_BYTES as u64;
    let mut node = Node::start(Engine::Storage(vec![file.clone()])).await;
    let runner = node.runner.clone();
    assert_eq!(runner.status().await.unwrap().missing, std::slice::from_ref(&file));
    assert_refused(runner.put_chunk(&describe(b"x"), 0, "x".into()).await, "no file of the function");
    assert_refused(
        runner.put_chunk(&File { hash: "../x".into(), bytes: 1 }, 0, "x".into()).await,
        "hexadecimal",
    );

    assert_eq!(runner.put_chunk(&file, 0, first.clone()).await, Ok(half));
    assert_refused(runner.chunk(&file.hash, 0).await, "does not have");
    assert_refused(runner.put_chunk(&file, half, vec![0; 11].into()).await, "send less");
    assert_refused(runner.put_chunk(&file, half, vec![0; 10].into()).await, "discarded");
    assert_eq!(runner.put_chunk(&file, half, rest.clone()).await, Ok(0));

    assert_eq!(runner.put_chunk(&file, 0, first.clone()).await, Ok(half));
    node.restart().await;
    assert_eq!(runner.put_chunk(&file, 0, Bytes::new()).await, Ok(half));
    assert_eq!(runner.put_chunk(&file, 0, first.clone()).await, Ok(half));
    assert_eq!(runner.put_chunk(&file, half, rest.clone()).await, Ok(file.bytes));
    assert_eq!(node.ready().await.missing, []);
    assert!(runner.chunk(&file.hash, 0).await == Ok(first));
    assert_eq!(runner.chunk(&file.hash, half).await, Ok(rest));
    assert_eq!(runner.chunk(&file.hash, file.bytes).await, Ok(Bytes::new()));
}

#[tokio::test]
async fn a_proof_depends_on_the_seed_and_on_the_stored_bytes() {
    let large = vec![1; 600_000];
    let small = vec![2; 5];
    let engine = Engine::Storage(vec![describe(&small), describe(&[]), describe(&large)]);
    let nodes = [Node::start(engine.clone()).await, Node::start(engine).await];
    for node in &nodes {
        node.upload(&large).await;
        node.upload(&small).await;
        node.ready().await;
    }
    let proof = nodes[0].output("seed").await.unwrap();
    assert_eq!(proof.len(), 32);
    assert_eq!(nodes[1].output("seed").await.unwrap(), proof);
    assert_ne!(nodes[1].output("other").await.unwrap(), proof);
    std::fs::write(nodes[1].data.path().join("files").join(describe(&large).hash), &large[..300_000])
        .unwrap();
    assert_ne!(nodes[1].output("seed").await.unwrap(), proof);
}
