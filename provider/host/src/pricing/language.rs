//! The language of price expressions: numbers, variables, operators and a few functions of Rhai.

use std::fmt;

use iono_primitives::GpuModel;
use rhai::{AST, ASTNode, Engine, Expr, FnCallExpr, Position, Stmt, Token};
use rust_decimal::{Decimal, RoundingStrategy};

use super::Allocation;

/// Maximum steps of one evaluation. Without loops the expression's length limits them already.
const MAX_OPERATIONS: u64 = 10_000;
/// Maximum nesting of parentheses and operators.
const MAX_DEPTH: usize = 100;
/// Maximum length of a string literal.
const MAX_STRING_BYTES: usize = 100;
/// Maximum decimal places of `round`.
const MAX_DECIMALS: u32 = 18;

/// The allowed functions with the number of their arguments.
const FUNCTIONS: [(&str, usize); 6] =
    [("gpu", 1), ("min", 2), ("max", 2), ("floor", 1), ("ceil", 1), ("round", 2)];
/// The allowed operators besides `&&` and `||`.
const OPERATORS: [&str; 12] = ["+", "-", "*", "/", "%", "<", "<=", ">", ">=", "==", "!=", "!"];

/// Why an expression is invalid, with line and position.
#[derive(Debug, Clone, PartialEq, Eq, thiserror::Error)]
#[error("{0}")]
pub struct BadExpression(pub(super) String);

impl BadExpression {
    fn at(position: Position, why: impl fmt::Display) -> Self {
        Self(format!("{why} ({position})"))
    }
}

/// The engine that evaluates an expression for `allocation`.
pub(super) fn engine(allocation: &Allocation) -> Engine {
    let mut engine = Engine::new_raw();
    engine.set_strict_variables(true).set_allow_switch_expression(false).set_allow_looping(false);
    engine
        .set_max_expr_depths(MAX_DEPTH)
        .set_max_operations(MAX_OPERATIONS)
        .set_max_string_size(MAX_STRING_BYTES);
    // Deprecated only because Rhai may change it in any release. All numbers become decimals, since 1 / 2 is 0
    // with integers.
    #[allow(deprecated)]
    engine.on_parse_token(|token, _, _| match token {
        Token::IntegerConstant(number) => {
            Token::DecimalConstant(Box::new((number.into(), String::new().into())))
        }
        token => token,
    });
    let gpus = allocation.gpus.clone();
    let former_models = allocation.former_gpu_models.clone();
    engine.register_fn("gpu", move |model: &str| {
        let Ok(wanted) = model.parse::<GpuModel>() else { return Decimal::ZERO };
        // A card also counts under the name that earlier releases gave its model, which the owner's expression may use.
        let served = |model| former_models.get(model).is_some_and(|former| former.satisfies(&wanted));
        let fitting = gpus.iter().filter(|(model, _)| model.serves(&wanted) || served(*model));
        Decimal::from(fitting.map(|(_, count)| count).sum::<u64>())
    });
    engine.register_fn("min", |a: Decimal, b: Decimal| a.min(b));
    engine.register_fn("max", |a: Decimal, b: Decimal| a.max(b));
    engine.register_fn("floor", |number: Decimal| number.floor());
    engine.register_fn("ceil", |number: Decimal| number.ceil());
    engine.register_fn("round", |number: Decimal, digits: Decimal| {
        let digits = u32::try_from(digits).unwrap_or(MAX_DECIMALS).min(MAX_DECIMALS);
        number.round_dp_with_strategy(digits, RoundingStrategy::MidpointAwayFromZero)
    });
    engine.register_fn("-", |number: Decimal| -number);
    engine.register_fn("!", |truth: bool| !truth);
    engine
}

/// Refuses unknown functions and operators, and finds out whether the expression uses `table`.
pub(super) fn check(tree: &AST, uses_table: &mut bool) -> Result<(), BadExpression> {
    let mut wrong = Ok(());
    tree.walk(&mut |path| {
        wrong = match path.last() {
            Some(ASTNode::Expr(Expr::Variable(name, ..))) => {
                *uses_table |= name.1 == "table";
                Ok(())
            }
            Some(
                ASTNode::Expr(Expr::FnCall(call, position)) | ASTNode::Stmt(Stmt::FnCall(call, position)),
            ) => check_call(call, *position),
            _ => Ok(()),
        };
        wrong.is_ok()
    });
    wrong
}

fn check_call(call: &FnCallExpr, position: Position) -> Result<(), BadExpression> {
    let name = call.name.as_str();
    if call.op_token.is_some() {
        return if OPERATORS.contains(&name) {
            Ok(())
        } else {
            Err(BadExpression::at(
                position,
                format!("`{name}` is not known here; the operators are {}", OPERATORS.join(" ")),
            ))
        };
    }
    match FUNCTIONS.into_iter().find(|(known, _)| *known == name) {
        None => {
            let known = FUNCTIONS.map(|(name, _)| name).join(", ");
            Err(BadExpression::at(position, format!("there is no function `{name}`; there are {known}")))
        }
        Some((_, wanted)) if call.args.len() != wanted => Err(BadExpression::at(
            position,
            format!("`{name}` takes {wanted} values, here are {}", call.args.len()),
        )),
        Some(("gpu", _)) => match call.args.first() {
            Some(Expr::StringConstant(model, _)) if model.parse::<GpuModel>().is_ok() => Ok(()),
            _ => Err(BadExpression::at(position, "`gpu` takes a model in quotes, such as gpu(\"h100\")")),
        },
        Some(_) => Ok(()),
    }
}
