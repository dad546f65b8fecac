// SPDX-License-Identifier: Apache-2.0
pragma solidity ^0.8.37;

import {IERC20} from "@openzeppelin/contracts/token/ERC20/IERC20.sol";

import {FeeSplit, FeeTerms} from "../../src/interfaces/ICallFees.sol";
import {ISwapReserve} from "../../src/interfaces/ISwapReserve.sol";
import {IUniswapRouter} from "../../src/interfaces/IUniswap.sol";
import {STB} from "../../src/token/STB.sol";
import {Built} from "../Built.sol";
import {FunctionBase} from "../functions/FunctionBase.sol";

interface IPool {
    function mint(address to) external returns (uint256);
    function sync() external;
}

/// @title  ExchangeBase: Uniswap's own code with an empty pool, the swap reserve, and the paper's split
abstract contract ExchangeBase is FunctionBase {
    address internal support = makeAddr("support");
    IUniswapRouter internal router;
    ISwapReserve internal reserve;
    STB internal stb;

    function setUp() public virtual override {
        super.setUp();
        address factory = _uniswap("UniswapV2Factory", abi.encode(0));
        router = IUniswapRouter(_uniswap("UniswapV2Router02", abi.encode(factory, 0)));
        stb = STB(Built.make("STB", abi.encode(dollar)));
        bytes memory wiring = abi.encode(manager, escrow, fees, spon, dollar, stb, router, support);
        reserve = ISwapReserve(Built.make("SwapReserve", wiring));
        vm.prank(governor);
        tokens.enableToken(address(stb), 1e8);
        _setSplit(_paperSplit());
    }

    function _paperSplit() internal pure returns (FeeSplit memory) {
        return FeeSplit(1000, 500, 500, 4000, 2000, 1000, 1000);
    }

    function _setSplit(FeeSplit memory split) internal {
        FeeTerms memory next = FeeTerms(address(reserve), reserve.tokens(), split);
        vm.prank(governor);
        fees.setTerms(next);
        vm.roll(vm.getBlockNumber() + 1);
    }

    /// @dev At a dollar for a SPON, in an earlier block.
    function _fillPool(uint256 whole) internal {
        address pair = reserve.pair();
        dollar.mint(pair, whole * 1e6);
        _mintSpon(pair, whole * 1e18);
        IPool(pair).mint(address(this));
        skip(1);
    }

    function _mintSpon(address to, uint256 amount) internal {
        vm.prank(governor);
        spon.mint(to, amount);
    }

    function _trade(address from, address to, uint256 amount) internal returns (uint256) {
        address[] memory path = new address[](2);
        (path[0], path[1]) = (from, to);
        IERC20(from).approve(address(router), amount);
        return router.swapExactTokensForTokens(amount, 0, path, address(this), type(uint256).max)[1];
    }

    function _uniswap(string memory name, bytes memory args) private returns (address made) {
        string memory file = string.concat("node_modules/uniswap-v2/", name, ".hex");
        bytes memory code = bytes.concat(vm.parseBytes(vm.readFile(file)), args);
        assembly {
            made := create(0, add(code, 32), mload(code))
        }
    }
}
